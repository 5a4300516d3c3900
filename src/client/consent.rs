//! Calls that grant, withdraw, check and list a person's consents.

use dancu_proto::registry::{ConsentRecord, ConsentResponse, PersonKey};

use super::retry::Kind;
use super::{Client, ClientError};

calls! {
    registry::consent;

    /// Records a consent of a person.
    ///
    /// # Errors
    /// `OPERATION_NOT_PERMITTED`, `PERSON_NOT_FOUND`, any reason of `INVALID_ARGUMENT`, or an unknown outcome.
    write grant_consent(key: PersonKey, consent: ConsentRecord) -> ConsentResponse =
        Grant(GrantConsentRequest { key: Some(key), consent: Some(consent) });

    /// Withdraws a consent. Once the call has returned, no node accepts the consent any more.
    ///
    /// # Errors
    /// `CONSENT_UNKNOWN`, or an unknown outcome.
    write withdraw_consent(consent_id: String) -> ConsentResponse =
        Withdraw(WithdrawConsentRequest { consent_id });

    /// Returns whether a consent is valid.
    ///
    /// # Errors
    /// `CONSENT_UNKNOWN`; when no endpoint responds within the deadline.
    read check_consent(consent_id: String) -> ConsentResponse = Check(CheckConsentRequest { consent_id });

    /// Lists all consents of a person.
    ///
    /// # Errors
    /// `OPERATION_NOT_PERMITTED`, `PERSON_NOT_FOUND`; when no endpoint responds within the deadline.
    read list_consents(key: PersonKey) -> Vec<ConsentRecord> =
        List(ListConsentsRequest { key: Some(key) }).map(|answer| answer.consents);
}
