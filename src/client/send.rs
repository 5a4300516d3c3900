//! Sends any single write with the API method for its kind, so that callers can treat all writes alike.

use dancu_proto::registry::change_credential::Change;
use dancu_proto::registry::write::Write as Kind;
use dancu_proto::registry::{
    ChangeCredential, ChangeEid, CredentialStatus, EidState, Event, RequestContext, Write, WriteResponse,
};

use super::{Client, ClientError};

impl Client {
    /// Makes a write. It must be one that a method of the API can express: an account's level and state change separately.
    ///
    /// # Errors
    /// Those of the method for its kind.
    #[doc(hidden)]
    pub async fn send_write(
        &self,
        context: RequestContext,
        write: Write,
    ) -> Result<WriteResponse, ClientError> {
        match write.write {
            Some(Kind::Create(create)) => self.create(context, *create).await,
            Some(Kind::Update(update)) => self.update(context, *update).await,
            Some(Kind::Patch(patch)) => self.patch(context, *patch).await,
            Some(Kind::Event(event)) => self.commit_event(context, *event).await,
            Some(Kind::SetStatus(set)) => {
                self.set_status(context, set.key.clone().unwrap_or_default(), set.status()).await
            }
            Some(Kind::SetProtection(set)) => self.set_protection(context, set).await,
            Some(Kind::Merge(merge)) => {
                self.merge(context, merge.survivor.unwrap_or_default(), merge.duplicate.unwrap_or_default())
                    .await
            }
            Some(Kind::AssignPersonalId(assign)) => {
                let (key, place) =
                    (assign.key.unwrap_or_default(), assign.new_personal_id.unwrap_or_default().place_code);
                if assign.replace {
                    self.reissue_uin(context, key, place).await
                } else {
                    self.generate_uin(context, key, place).await
                }
            }
            Some(Kind::CancelPersonalId(cancel)) => self.cancel_uin(context, cancel.personal_id).await,
            Some(Kind::Credential(change)) => self.change_credential(context, change).await,
            Some(Kind::Eid(change)) => self.change_eid(context, change).await,
            // The registry rejects an empty event, and says what is missing.
            None => self.commit_event(context, Event::default()).await,
        }
    }

    async fn change_credential(
        &self,
        context: RequestContext,
        ChangeCredential { key, change }: ChangeCredential,
    ) -> Result<WriteResponse, ClientError> {
        let to = match change.unwrap_or_else(|| Change::Issue(Default::default())) {
            Change::Issue(paper) => {
                return self.issue_credential(context, key.unwrap_or_default(), paper).await;
            }
            Change::Update(paper) => return self.update_credential_of(context, key, paper).await,
            Change::Status(to) => to,
        };
        let (status, paper, since) =
            (to.status(), to.credential.unwrap_or_default(), to.since.unwrap_or_default());
        match status {
            CredentialStatus::Suspended => self.suspend_credential_of(context, key, paper, since).await,
            CredentialStatus::Revoked => self.revoke_credential_of(context, key, paper, since).await,
            _ => self.unsuspend_credential_of(context, key, paper, since).await,
        }
    }

    async fn change_eid(
        &self,
        context: RequestContext,
        change: ChangeEid,
    ) -> Result<WriteResponse, ClientError> {
        let (state, level, key) = (change.state(), change.level(), change.key.unwrap_or_default());
        match state {
            EidState::Locked => self.lock_eid(context, key, change.lock_reason).await,
            EidState::Unlocked => self.unlock_eid(context, key).await,
            EidState::Unspecified => {
                self.set_eid_level(context, key, level, change.on.unwrap_or_default()).await
            }
        }
    }
}
