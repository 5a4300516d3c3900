//! The agencies for which a node that does not vote may write.
//!
//! An assignment lists provinces instead of agencies, so that thousands of communes need no lists. It is stored apart from the
//! agencies, so that applying a policy file cannot erase it.

use dancu_proto::cluster::{NodeAssignment, Restriction};

use super::Policies;

static UNRESTRICTED: Restriction =
    Restriction { enabled: false, assignments: Vec::new(), withdrawn_node_ids: Vec::new() };

#[doc(hidden)]
impl Policies {
    /// The limits on nodes that do not vote.
    pub fn restriction(&self) -> &Restriction {
        self.restriction.as_deref().unwrap_or(&UNRESTRICTED)
    }

    /// The assignment of the node with this name.
    pub fn assignment(&self, node: &str) -> Option<&NodeAssignment> {
        self.restriction().assignments.iter().find(|assignment| assignment.node == node)
    }

    /// Whether a node's assignment names the agency, or contains the agency's whole territory.
    pub fn is_assigned(&self, node: &str, agency_id: &str) -> bool {
        let Some((assignment, agency)) = self.assignment(node).zip(self.agency(agency_id)) else {
            return false;
        };
        let has = |province: &str| assignment.provinces.iter().any(|own| own == province);
        let is_national = agency.provinces.is_empty() && agency.communes.is_empty();
        let lies_within = !is_national
            && agency.provinces.iter().all(|province| has(province))
            && agency
                .communes
                .iter()
                .all(|code| self.map().commune(code).is_some_and(|it| has(it.province_code)));
        lies_within || assignment.agencies.contains(&agency.agency_id)
    }
}
