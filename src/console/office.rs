//! The user's office, as the registry describes it. The console applies the registry's own rules to the office's policies, so it offers
//! only what they permit. The nodes still decide every call.

use dancu_domain::policy::{Permissions, Policies};
use dancu_domain::units::Unit;
use dancu_proto::registry::{AccessPolicy, Agency, DescribeCallerResponse, LegalBasis, RequestContext};
use dancu_proto::store::PolicyRow;
use dancu_proto::store::policy_row::Row;
use dancu_runtime::machine::now_ms;
use dancu_runtime::tls::Officer;
use dancu_ui::places;

#[derive(Debug, PartialEq)]
pub struct Office {
    pub agency: Agency,
    pub officer: Option<Officer>,
    /// In the agency's order.
    listed: Vec<AccessPolicy>,
    policies: Policies,
}

impl Office {
    /// Returns `None` unless the caller is a known agency.
    pub fn of(caller: DescribeCallerResponse) -> Option<Self> {
        let agency = caller.agency?;
        let officer =
            caller.officer.map(|it| Officer::new(&agency.agency_id, &it.id, &it.name).with_role(&it.role));
        let rows = caller.policies.iter().cloned().map(Row::Policy).chain([Row::Agency(agency.clone())]);
        let policies = rows.fold(Policies::default(), |all, row| all.with(&PolicyRow { row: Some(row) }));
        Some(Self { agency, officer, listed: caller.policies, policies })
    }

    /// The permissions of the user's calls in a context; `None` if no policy covers them.
    pub fn permissions(&self, mut context: RequestContext) -> Option<Permissions> {
        if let Some(officer) = &self.officer {
            (context.officer_proven, context.officer_role) = (true, officer.role.to_string());
        }
        self.policies
            .covering(&self.agency.agency_id, &context, now_ms())
            .ok()
            .map(|it| it.on_map(places::map()))
    }

    /// Fills in what a context lacks, from the first policy that then covers it.
    pub fn completed(&self, stated: &RequestContext) -> Option<RequestContext> {
        let filled = |policy: &AccessPolicy| {
            let mut context = stated.clone();
            for (value, known) in
                [(&mut context.purpose, &policy.purposes), (&mut context.procedure_code, &policy.procedures)]
            {
                if let Some(first) = known.first().filter(|first| value.is_empty() && *first != "*") {
                    value.clone_from(first);
                }
            }
            if context.legal_basis() == LegalBasis::Unspecified {
                context.set_legal_basis(policy.legal_bases().find(|basis| *basis != LegalBasis::Consent)?);
            }
            Some(context)
        };
        let mut candidates = std::iter::once(stated.clone()).chain(self.listed.iter().filter_map(filled));
        candidates.find(|context| self.permissions(context.clone()).is_some())
    }

    /// The purposes of the policies; `None` if one covers every purpose, or if there is none.
    pub fn purposes(&self) -> Option<Vec<String>> {
        let all = distinct(self.listed.iter().flat_map(|policy| policy.purposes.clone()));
        (!all.is_empty() && all.iter().all(|purpose| purpose != "*")).then_some(all)
    }

    pub fn legal_bases(&self) -> Vec<LegalBasis> {
        distinct(self.listed.iter().flat_map(AccessPolicy::legal_bases))
    }

    /// The office's commune, if that is its whole territory.
    pub fn commune(&self) -> Option<&'static Unit> {
        let ([code], []) = (&self.agency.communes[..], &self.agency.provinces[..]) else { return None };
        places::map().commune(code)
    }
}

fn distinct<T: Ord>(values: impl Iterator<Item = T>) -> Vec<T> {
    values.collect::<std::collections::BTreeSet<_>>().into_iter().collect()
}
