//! Calls that manage credentials (a person's cards, licenses and certificates) and electronic identity accounts.

use dancu_proto::registry::{
    Credential, CredentialKey, EidLevel, PartialDate, PersonKey, ReadCredentialsResponse, ReadEidResponse,
    ReadOptions, WriteResponse,
};

use super::retry::Kind;
use super::{Client, ClientError};

calls! {
    /// Credentials: cards, licenses and certificates.
    registry::credentials;

    /// Adds a credential to a person.
    ///
    /// # Errors
    /// `IDENTIFIER_TAKEN` when type and number are in use, `PERSON_NOT_FOUND`, `PERSON_INACTIVE`, any reason of
    /// `INVALID_ARGUMENT`, or an unknown outcome.
    write issue_credential(key: PersonKey, credential: Credential) -> WriteResponse =
        IssueCredential(IssueCredentialRequest { key: Some(key), credential: Some(credential) });

    /// Replaces the data of a credential, except for its status.
    ///
    /// # Errors
    /// `CREDENTIAL_NOT_FOUND`, any reason of `INVALID_ARGUMENT`, or an unknown outcome.
    write update_credential(credential: Credential) -> WriteResponse =
        UpdateCredential(UpdateCredentialRequest { credential: Some(credential), holder: None });

    /// Suspends a credential.
    ///
    /// # Errors
    /// `CREDENTIAL_NOT_FOUND`, `EVENT_CONFLICT` when it was revoked, any reason of `INVALID_ARGUMENT`, or an unknown
    /// outcome.
    write suspend_credential(credential: CredentialKey, since: PartialDate) -> WriteResponse =
        SuspendCredential(CredentialStatusRequest { credential: Some(credential), since: Some(since), holder: None });

    /// Ends the suspension of a credential.
    ///
    /// # Errors
    /// As [`Client::suspend_credential`].
    write unsuspend_credential(credential: CredentialKey, since: PartialDate) -> WriteResponse =
        UnsuspendCredential(CredentialStatusRequest { credential: Some(credential), since: Some(since), holder: None });

    /// Revokes a credential permanently.
    ///
    /// # Errors
    /// As [`Client::suspend_credential`].
    write revoke_credential(credential: CredentialKey, since: PartialDate) -> WriteResponse =
        RevokeCredential(CredentialStatusRequest { credential: Some(credential), since: Some(since), holder: None });

    /// Like [`Client::update_credential`], for a birth or marriage certificate whose number has several holders.
    ///
    /// # Errors
    /// As that method.
    write update_credential_of(holder: Option<PersonKey>, credential: Credential) -> WriteResponse =
        UpdateCredential(UpdateCredentialRequest { credential: Some(credential), holder });

    /// Like [`Client::suspend_credential`], for a birth or marriage certificate whose number has several holders.
    ///
    /// # Errors
    /// As that method.
    write suspend_credential_of(holder: Option<PersonKey>, credential: CredentialKey, since: PartialDate) -> WriteResponse =
        SuspendCredential(CredentialStatusRequest { credential: Some(credential), since: Some(since), holder });

    /// Like [`Client::unsuspend_credential`], for a birth or marriage certificate whose number has several holders.
    ///
    /// # Errors
    /// As that method.
    write unsuspend_credential_of(holder: Option<PersonKey>, credential: CredentialKey, since: PartialDate) -> WriteResponse =
        UnsuspendCredential(CredentialStatusRequest { credential: Some(credential), since: Some(since), holder });

    /// Like [`Client::revoke_credential`], for a birth or marriage certificate whose number has several holders.
    ///
    /// # Errors
    /// As that method.
    write revoke_credential_of(holder: Option<PersonKey>, credential: CredentialKey, since: PartialDate) -> WriteResponse =
        RevokeCredential(CredentialStatusRequest { credential: Some(credential), since: Some(since), holder });

    /// Lists the credentials of a person.
    ///
    /// # Errors
    /// As [`Client::read`].
    read credentials(key: PersonKey, options: ReadOptions) -> ReadCredentialsResponse =
        ReadCredentials(ReadCredentialsRequest { key: Some(key), options: Some(options) });
}

calls! {
    /// The electronic identity account.
    registry::eid_account;

    /// Opens the account or changes its level. Age requirements are checked against the person's age on the date `on`.
    ///
    /// # Errors
    /// `EID_LOCKED`, `EVENT_CONFLICT` without the card or the age that the level needs, `PERSON_INACTIVE`, `PERSON_NOT_FOUND`,
    /// any reason of `INVALID_ARGUMENT`, or an unknown outcome.
    write set_eid_level(key: PersonKey, level: EidLevel, on: PartialDate) -> WriteResponse =
        SetEidLevel(SetEidLevelRequest { key: Some(key), level: level.into(), on: Some(on) });

    /// Locks the account.
    ///
    /// # Errors
    /// `CREDENTIAL_NOT_FOUND` when there is none, `PERSON_NOT_FOUND`, any reason of `INVALID_ARGUMENT`, or an unknown
    /// outcome.
    write lock_eid(key: PersonKey, reason: String) -> WriteResponse =
        LockEid(LockEidRequest { key: Some(key), reason });

    /// Unlocks the account.
    ///
    /// # Errors
    /// As [`Client::lock_eid`], and `PERSON_INACTIVE` when the person is not alive.
    write unlock_eid(key: PersonKey) -> WriteResponse = UnlockEid(UnlockEidRequest { key: Some(key) });

    /// Reads the account, even if it is locked.
    ///
    /// # Errors
    /// `CREDENTIAL_NOT_FOUND` when there is none; as [`Client::read`].
    read eid(key: PersonKey, options: ReadOptions) -> ReadEidResponse =
        ReadEid(ReadEidRequest { key: Some(key), options: Some(options) });

    /// Checks that the account is usable.
    ///
    /// # Errors
    /// `EID_LOCKED` when it is locked, `PERSON_INACTIVE` unless the person is alive and the record is active; as [`Client::eid`].
    read use_eid(key: PersonKey, options: ReadOptions) -> ReadEidResponse =
        UseEid(ReadEidRequest { key: Some(key), options: Some(options) });
}
