//! Kinds of papers: a licence for driving licences shows no health certificates.
//!
//! Each policy is about some kinds, for everything that it permits. Several policies add up by use: one that reads driving licences and
//! one that checks passports do not permit to read a passport.

use dancu_proto::error::rejection;
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::{
    AccessPolicy, Credential, CredentialType, ErrorReason, Operation, Person, PersonField, PersonKey,
    Rejection,
};

use super::Licence;
use super::licence::name;
use crate::fields::Set;

/// Papers with health data (law 91/2025/QH15, decree 356/2025).
pub const SENSITIVE_PAPERS: [CredentialType; 2] =
    [CredentialType::Vaccination, CredentialType::HealthCertificate];

/// Kinds of papers.
type Kinds = Set<CredentialType>;

/// The kinds that a policy is about.
fn kinds_of(policy: &AccessPolicy) -> Kinds {
    match (policy.papers.is_empty(), policy.sensitive) {
        (false, _) => policy.papers().collect(),
        (true, true) => Kinds::ALL,
        (true, false) => SENSITIVE_PAPERS.into_iter().fold(Kinds::ALL, Kinds::without),
    }
}

/// The kinds of papers that a licence covers, by use.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Papers {
    read: Kinds,
    check: Kinds,
    change: Kinds,
    /// Those by which a call may name a person.
    name: Kinds,
}

impl Papers {
    pub const ALL: Self = Self { read: Kinds::ALL, check: Kinds::ALL, change: Kinds::ALL, name: Kinds::ALL };
    pub const NONE: Self =
        Self { read: Kinds::NONE, check: Kinds::NONE, change: Kinds::NONE, name: Kinds::NONE };

    /// The papers of a policy.
    pub fn of(policy: &AccessPolicy) -> Self {
        let kinds = kinds_of(policy);
        let when = |is_permitted: bool| if is_permitted { kinds } else { Kinds::NONE };
        let does = |operation: Operation| policy.operations().any(|permitted| permitted == operation);
        Self {
            read: when(policy.read().any(|field| field == PersonField::Credentials)),
            check: when(does(Operation::VerifyCredential)),
            change: when(does(Operation::Credential)),
            name: kinds,
        }
    }

    /// The union, use by use.
    pub fn and(self, others: Self) -> Self {
        Self {
            read: self.read.and(others.read),
            check: self.check.and(others.check),
            change: self.change.and(others.change),
            name: self.name.and(others.name),
        }
    }
}

impl Licence {
    /// The record without the papers and uids that the licence does not show.
    #[must_use]
    pub fn visible(&self, mut person: Person) -> Person {
        person.credentials.retain(|paper: &Credential| self.permits.papers.read.contain(paper.r#type));
        let relatives = person.relations.iter_mut().map(|relative| &mut relative.person_uid);
        for number in relatives.chain([&mut person.uid, &mut person.record_revision]) {
            *number = self.known(*number);
        }
        person
    }

    /// Whether the papers that the licence shows differ between two versions of a record.
    pub fn shows_change(&self, before: &Person, after: &Person) -> bool {
        let [before, after] = [before, after].map(|person| {
            person.credentials.iter().filter(|paper| self.permits.papers.read.contain(paper.r#type))
        });
        !before.eq(after)
    }

    /// The kinds of papers that reading a record shows, for feeds: consumers begin anew when they change.
    pub fn visible_papers(&self) -> u64 {
        self.permits.papers.read.bits()
    }

    /// Checks that a paper of this kind may be checked.
    ///
    /// # Errors
    /// `ATTRIBUTE_NOT_PERMITTED`.
    pub fn may_check(&self, kind: i32, at: &str) -> Result<(), Rejection> {
        self.covers_paper(|papers| papers.check, kind, at)
    }

    /// Checks that a paper of this kind may be issued or changed.
    ///
    /// # Errors
    /// `ATTRIBUTE_NOT_PERMITTED`.
    pub(super) fn may_change(&self, kind: i32, at: &str) -> Result<(), Rejection> {
        self.covers_paper(|papers| papers.change, kind, at)
    }

    /// Checks that a person may be named by this key: the number of a paper tells that somebody has it, and uids can be counted
    /// through.
    ///
    /// # Errors
    /// `ATTRIBUTE_NOT_PERMITTED`.
    pub fn may_name(&self, key: &PersonKey, at: &str) -> Result<(), Rejection> {
        match &key.key {
            Some(Key::Credential(paper)) => self.covers_paper(|papers| papers.name, paper.r#type, at),
            Some(Key::PersonUid(_)) if !self.knows_uids() => {
                let detail = "the agency knows people by tokens, and names nobody by uid";
                Err(rejection(ErrorReason::AttributeNotPermitted, at, detail))
            }
            _ => Ok(()),
        }
    }

    /// The same licence for papers of all kinds, as all nodes decided up to level 1.
    #[must_use]
    pub fn of_all_papers(mut self) -> Self {
        self.permits.papers = Papers::ALL;
        self
    }

    fn covers_paper(&self, kinds: fn(&Papers) -> Kinds, kind: i32, at: &str) -> Result<(), Rejection> {
        if kinds(&self.permits.papers).contain(kind) {
            return Ok(());
        }
        let name = name(CredentialType::try_from(kind).unwrap_or_default());
        let unless = self.unless(|permits| kinds(&permits.papers).contain(kind));
        let detail = format!("the agency's policies are not about papers of the kind {name} {unless}");
        Err(rejection(ErrorReason::AttributeNotPermitted, at, detail))
    }
}
