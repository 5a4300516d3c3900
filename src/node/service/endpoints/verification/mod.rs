//! The Verification service. A caller submits *claims* about a person, such as a name or a birth date. For each claim, the
//! service returns a *verdict* on whether it matches the record, without revealing the stored data.
//!
//! | file | methods |
//! |---|---|
//! | `claims` | Verify, BatchVerify |
//! | `stream` | VerifyStream, the streaming form of Verify |
//! | `identifiers` | VerifyIdentifierLink, ResolveIdentifier |
//! | `credential` | VerifyCredential |
//! | `household` | VerifyHousehold |
//! | `receipts` | VerifyReceipt |
//!
//! The methods share `disclosure`, which decides when a response has the person's standing and token, and `card`, which expands
//! the QR code of an identity card and checks the document that identified a person. `domain::outcome` sums up each result.

mod card;
mod claims;
mod credential;
mod disclosure;
mod household;
mod identifiers;
mod receipts;
mod stream;

use dancu_proto::registry::{
    VerifyReceiptRequest, VerifyReceiptResponse, VerifyStreamRequest, VerifyStreamResponse,
};
use futures::stream::BoxStream;
use tonic::{Request, Response, Status, Streaming};

pub(super) use self::claims::verify_all;
use crate::service::dispatch;

service! {
    registry::verification_server::Verification;
    attest verify(VerifyRequest) -> VerifyResponse = claims::verify;
    read batch_verify(BatchVerifyRequest) -> BatchVerifyResponse = claims::batch_verify;
    attest verify_identifier_link(VerifyIdentifierLinkRequest) -> VerifyIdentifierLinkResponse = identifiers::link;
    read resolve_identifier(ResolveIdentifierRequest) -> ResolveIdentifierResponse = identifiers::resolve;
    attest verify_credential(VerifyCredentialRequest) -> VerifyCredentialResponse = credential::verify;
    attest verify_household(VerifyHouseholdRequest) -> VerifyHouseholdResponse = household::verify;
    {
        type VerifyStreamStream = BoxStream<'static, Result<VerifyStreamResponse, Status>>;

        async fn verify_stream(
            &self,
            request: Request<Streaming<VerifyStreamRequest>>,
        ) -> Result<Response<Self::VerifyStreamStream>, Status> {
            let stream = dispatch::begin_stream(request.extensions())?;
            Ok(Response::new(stream::answers(self.0.clone(), stream, request.into_inner())))
        }

        async fn verify_receipt(
            &self,
            request: Request<VerifyReceiptRequest>,
        ) -> Result<Response<VerifyReceiptResponse>, Status> {
            // The method reads no person's data, but a forged receipt is worth an audit record.
            self.lookup(request, receipts::verify).await
        }
    }
}
