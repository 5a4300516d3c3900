//! Calls that compare the caller's data with the registry: claims about a person (such as a name or a birth date), identifiers,
//! documents and households. A mismatch is reported in the response, never as an error.

use dancu_messages::api;
use dancu_proto::registry::{
    BatchVerifyResponse, CredentialVerdict, ErrorReason, ReadOptions, ResolveIdentifierResponse, Standing,
    Subject, VerifyCredentialRequest, VerifyCredentialResponse, VerifyHouseholdRequest,
    VerifyHouseholdResponse, VerifyIdentifierLinkResponse, VerifyReceiptResponse, VerifyResponse,
};
use http_body_util::BodyExt as _;
use hyper::StatusCode;
use tonic::body::Body;
use tonic::transport::Channel;
use tonic::{Code, Request, Response, Status};
use tower::{Service as _, ServiceExt as _};

use super::retry::Kind;
use super::{Client, ClientError, receipt};

calls! {
    registry::verification;

    /// Checks claims about one person. A mismatch is a verdict, never an error.
    ///
    /// # Errors
    /// As [`Client::read`].
    read verify(subject: Subject, options: ReadOptions) -> VerifyResponse =
        Verify(VerifyRequest { subject: Some(subject), options: Some(options), receipt: false });

    /// Like [`Client::verify`], and also returns a signed receipt for the result.
    ///
    /// # Errors
    /// As [`Client::read`]; `RECEIPT_UNAVAILABLE` if the node cannot sign a receipt or returns none.
    read verify_with_receipt(subject: Subject, options: ReadOptions) -> VerifyResponse =
        Verify(VerifyRequest { subject: Some(subject), options: Some(options), receipt: true })
        .and_then(|response| receipt::require(response.receipt.as_ref()).map(|()| response));

    /// Verifies a receipt: a JWS alone, or with disclosures as "JWS~DISCLOSURE~".
    ///
    /// # Errors
    /// If no node responds. A string that is not a receipt is reported in the response, not as an error.
    ask verify_receipt(receipt: String) -> VerifyReceiptResponse =
        VerifyReceipt(VerifyReceiptRequest { receipt, context: None });

    /// Checks claims about 1 to 1,000 people at one revision, in the order of the subjects.
    ///
    /// # Errors
    /// As [`Client::read`]; people that do not exist are results, not errors.
    read batch_verify(subjects: Vec<Subject>, options: ReadOptions) -> BatchVerifyResponse =
        BatchVerify(BatchVerifyRequest { subjects, options: Some(options) });

    /// Returns whether a CMND number and a personal id belong to one person.
    ///
    /// # Errors
    /// `ID_STRUCTURE_INVALID` for a malformed number; otherwise as [`Client::read`], but never for an unassigned
    /// number.
    read verify_identifier_link(
        old_id_number: String,
        personal_id: String,
        options: ReadOptions
    ) -> VerifyIdentifierLinkResponse =
        VerifyIdentifierLink(VerifyIdentifierLinkRequest {
            old_id_number,
            personal_id,
            options: Some(options),
            receipt: false,
        });

    /// Like [`Client::verify_identifier_link`], and also returns a signed receipt for the result.
    ///
    /// # Errors
    /// As [`Client::verify_identifier_link`] and [`Client::verify_with_receipt`].
    read verify_identifier_link_with_receipt(
        old_id_number: String,
        personal_id: String,
        options: ReadOptions
    ) -> VerifyIdentifierLinkResponse =
        VerifyIdentifierLink(VerifyIdentifierLinkRequest {
            old_id_number,
            personal_id,
            options: Some(options),
            receipt: true,
        })
        .and_then(|response| receipt::require(response.receipt.as_ref()).map(|()| response));

    /// Returns whether a personal id is active, and the ids that replaced it.
    ///
    /// # Errors
    /// `PERSON_NOT_FOUND` if it was never assigned; as [`Client::read`].
    read resolve_identifier(personal_id: String, options: ReadOptions) -> ResolveIdentifierResponse =
        ResolveIdentifier(ResolveIdentifierRequest { personal_id, options: Some(options) });
}

impl Client {
    /// Returns whether a credential is in force on a day, and the verdicts on claims about its holder. The context of
    /// `request` is filled in.
    ///
    /// # Errors
    /// As [`Client::verify_with_receipt`], but never for an unknown credential: for that, the verdict is `UNKNOWN`. The code is
    /// `UNIMPLEMENTED` if the request has an issue date and the node is too old to check it.
    pub async fn verify_credential(
        &self,
        request: VerifyCredentialRequest,
    ) -> Result<VerifyCredentialResponse, ClientError> {
        let (wants_receipt, has_issue_date) = (request.receipt, request.issued_on.is_some());
        let request = VerifyCredentialRequest { context: Some(self.context()), ..request };
        let method = method!(verification::VerifyCredential);
        let response = self.unary(method, |target| &target.channel, Kind::Read, request).await?;
        // A node that checks issue dates reports the standing with every verdict except UNKNOWN.
        let is_old_node =
            response.verdict() != CredentialVerdict::Unknown && response.standing() == Standing::Unspecified;
        if has_issue_date && is_old_node {
            let message = api::CLIENT_ISSUE_DATE_NOT_CHECKED.into();
            return Err(ClientError::local(ErrorReason::Unspecified, Code::Unimplemented, message));
        }
        if wants_receipt {
            receipt::require(response.receipt.as_ref())?;
        }
        Ok(response)
    }

    /// Returns whether two people belong to one household, and checks their roles. The context of `request` is filled
    /// in.
    ///
    /// # Errors
    /// As [`Client::verify_with_receipt`], with `person` or `other` as the field.
    pub async fn verify_household(
        &self,
        request: VerifyHouseholdRequest,
    ) -> Result<VerifyHouseholdResponse, ClientError> {
        let wants_receipt = request.receipt;
        let request = VerifyHouseholdRequest { context: Some(self.context()), ..request };
        let method = method!(verification::VerifyHousehold);
        let response = self.unary(method, |target| &target.channel, Kind::Read, request).await?;
        if wants_receipt {
            receipt::require(response.receipt.as_ref())?;
        }
        Ok(response)
    }

    /// Returns the public keys for all receipts of the cluster, as a JSON Web Key Set.
    ///
    /// # Errors
    /// If no node responds, or none publishes its keys on the client port.
    pub async fn receipt_keys(&self) -> Result<String, ClientError> {
        self.call(|target| &target.channel, Kind::Read, "/.well-known/jwks.json", get).await
    }
}

/// Sends a plain HTTP GET request, not a gRPC call, and returns the response body.
async fn get(mut channel: Channel, path: Request<&'static str>) -> Result<Response<String>, Status> {
    let request = hyper::Request::get(path.into_inner()).body(Body::empty());
    let request = request.map_err(|error| Status::internal(error.to_string()))?;
    let failed = |error: tonic::transport::Error| Status::from_error(error.into());
    let answer = channel.ready().await.map_err(failed)?.call(request).await.map_err(failed)?;
    let (head, body) = answer.into_parts();
    let body = body.collect().await?.to_bytes();
    let body = String::from_utf8_lossy(&body).into_owned();
    match head.status {
        StatusCode::OK => Ok(Response::new(body)),
        refused if refused.is_server_error() => Err(Status::unavailable(body)),
        _ => Err(Status::unimplemented(body)),
    }
}
