//! Permissions by document type. For example, permission to read driving licenses does not extend to
//! health certificates.
//!
//! Each policy lists document types, and all of its permissions apply to those types. If an agency has several policies, one
//! policy's permissions do not extend to another policy's document types. For example, if one policy permits reading driving
//! licenses and another permits verifying passports, the agency may not read passports.

use dancu_messages::api;
use dancu_proto::error::reject;
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::{
    AccessPolicy, Credential, CredentialType, ErrorReason, Operation, Person, PersonField, PersonKey,
    Rejection,
};

use super::Permissions;
use super::permissions::name;
use crate::fields::Set;

/// Documents with health data (law 91/2025/QH15, decree 356/2025).
pub const SENSITIVE_DOCUMENTS: [CredentialType; 3] =
    [CredentialType::Vaccination, CredentialType::HealthCertificate, CredentialType::MedicalTest];

/// Deprecated: use [`SENSITIVE_DOCUMENTS`].
pub use SENSITIVE_DOCUMENTS as SENSITIVE_PAPERS;

/// A set of document types.
type Kinds = Set<CredentialType>;

/// The document types to which a policy applies.
fn kinds_of(policy: &AccessPolicy) -> Kinds {
    match (policy.papers.is_empty(), policy.sensitive) {
        (false, _) => policy.papers().collect(),
        (true, true) => Kinds::ALL,
        (true, false) => SENSITIVE_DOCUMENTS.into_iter().fold(Kinds::ALL, Kinds::without),
    }
}

/// The permitted document types for each kind of access.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct DocumentGrants {
    read: Kinds,
    check: Kinds,
    change: Kinds,
    /// The types whose numbers a call may use as the key of a person.
    name: Kinds,
}

impl DocumentGrants {
    pub const ALL: Self = Self { read: Kinds::ALL, check: Kinds::ALL, change: Kinds::ALL, name: Kinds::ALL };
    pub const NONE: Self =
        Self { read: Kinds::NONE, check: Kinds::NONE, change: Kinds::NONE, name: Kinds::NONE };

    /// The document types that a policy permits.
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

    /// The union, computed separately for each kind of access.
    pub fn union(self, others: Self) -> Self {
        Self {
            read: self.read.union(others.read),
            check: self.check.union(others.check),
            change: self.change.union(others.change),
            name: self.name.union(others.name),
        }
    }
}

impl Permissions {
    /// Removes the documents and uids that the caller may not see from a record.
    #[must_use]
    pub fn visible(&self, mut person: Person) -> Person {
        person
            .credentials
            .retain(|document: &Credential| self.permits.documents.read.contains_number(document.r#type));
        let relatives = person.relations.iter_mut().map(|relative| &mut relative.person_uid);
        for number in relatives.chain([&mut person.uid, &mut person.record_revision]) {
            *number = self.known(*number);
        }
        person
    }

    /// Whether the documents that the caller may see differ between two versions of a record.
    pub fn shows_change(&self, before: &Person, after: &Person) -> bool {
        let [before, after] = [before, after].map(|person| {
            person
                .credentials
                .iter()
                .filter(|document| self.permits.documents.read.contains_number(document.r#type))
        });
        !before.eq(after)
    }

    /// The readable document types, as a bit mask. A feed consumer must start over when this changes.
    pub fn visible_documents(&self) -> u64 {
        // Positions that consumers saved before MEDICAL_TEST existed have its bit set in "all types but the sensitive ones".
        // Inverting that bit in such open-ended sets keeps those positions valid.
        let bits = self.permits.documents.read.bits();
        let is_open_ended = bits >> 63 == 1 && bits != u64::MAX;
        if is_open_ended { bits ^ Kinds::NONE.with(CredentialType::MedicalTest).bits() } else { bits }
    }

    /// Checks that a document of this type may be verified.
    ///
    /// # Errors
    /// `ATTRIBUTE_NOT_PERMITTED`.
    pub fn may_check(&self, kind: i32, at: &str) -> Result<(), Rejection> {
        self.covers_document(|documents| documents.check, kind, at)
    }

    /// Checks that a document of this type may be issued or changed.
    ///
    /// # Errors
    /// `ATTRIBUTE_NOT_PERMITTED`.
    pub(super) fn may_change(&self, kind: i32, at: &str) -> Result<(), Rejection> {
        self.covers_document(|documents| documents.change, kind, at)
    }

    /// Checks that the caller may identify a person by this key. A lookup by document number reveals that someone holds the
    /// document, and uids can be enumerated.
    ///
    /// # Errors
    /// `ATTRIBUTE_NOT_PERMITTED`.
    pub fn may_name(&self, key: &PersonKey, at: &str) -> Result<(), Rejection> {
        match &key.key {
            Some(Key::Credential(document)) => {
                self.covers_document(|documents| documents.name, document.r#type, at)
            }
            Some(Key::PersonUid(_)) if !self.knows_uids() => {
                let detail = api::TOKEN_UID_NOT_ALLOWED;
                Err(reject(ErrorReason::AttributeNotPermitted, at, detail))
            }
            _ => Ok(()),
        }
    }

    /// Extends the permissions to all document types, which is how all nodes decide in cluster versions 0 and 1.
    #[must_use]
    pub fn with_all_documents(mut self) -> Self {
        self.permits.documents = DocumentGrants::ALL;
        self
    }

    #[deprecated(note = "use `visible_documents`")]
    pub fn visible_papers(&self) -> u64 {
        self.visible_documents()
    }

    #[deprecated(note = "use `with_all_documents`")]
    #[must_use]
    pub fn of_all_papers(self) -> Self {
        self.with_all_documents()
    }

    fn covers_document(
        &self,
        kinds: fn(&DocumentGrants) -> Kinds,
        kind: i32,
        at: &str,
    ) -> Result<(), Rejection> {
        if kinds(&self.permits.documents).contains_number(kind) {
            return Ok(());
        }
        let name = name(CredentialType::try_from(kind).unwrap_or_default());
        let cause = self.denial_cause(|permits| kinds(&permits.documents).contains_number(kind));
        let detail = api::DeniedCredentialType { credential_type: name, cause };
        Err(reject(ErrorReason::AttributeNotPermitted, at, detail))
    }
}

#[cfg(test)]
mod tests {
    use CredentialType::{HealthCertificate, IdentityCertificate, MedicalTest, Vaccination};

    use super::*;

    fn reader(sensitive: bool, documents: &[CredentialType]) -> DocumentGrants {
        let papers = documents.iter().map(|kind| (*kind).into()).collect();
        let read = vec![PersonField::Credentials.into()];
        DocumentGrants::of(&AccessPolicy { sensitive, papers, read, ..AccessPolicy::default() })
    }

    #[test]
    fn medical_tests_are_as_sensitive_as_other_health_data() {
        for kind in [MedicalTest, Vaccination, HealthCertificate] {
            assert!(!reader(false, &[]).read.has(kind) && reader(true, &[]).read.has(kind), "{kind:?}");
        }
        assert!(reader(false, &[]).read.has(IdentityCertificate));
    }

    #[test]
    fn feed_positions_survive_the_new_sensitive_type() {
        let mask = |documents| {
            let mut permissions = Permissions::everything();
            permissions.permits.documents = documents;
            permissions.visible_documents()
        };
        let released = Kinds::ALL.without(Vaccination).without(HealthCertificate).bits();
        assert_eq!(mask(reader(false, &[])), released);
        assert_eq!(mask(reader(true, &[])), u64::MAX);
        assert_eq!(mask(reader(true, &[Vaccination])), 1 << 12);
        assert_ne!(mask(reader(false, &[]).union(reader(true, &[MedicalTest]))), released);
    }
}
