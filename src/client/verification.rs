//! Calls that compare the caller's data with the registry: claims about a person (such as a name or a birth date), identifiers,
//! documents and households. A mismatch is reported in the response, never as an error.

use dancu_proto::registry::{
    BatchVerifyResponse, ReadOptions, ResolveIdentifierResponse, Subject, VerifyCredentialRequest,
    VerifyCredentialResponse, VerifyHouseholdRequest, VerifyHouseholdResponse, VerifyIdentifierLinkResponse,
    VerifyReceiptResponse, VerifyResponse,
};
use http_body_util::BodyExt as _;
use hyper::StatusCode;
use tonic::body::Body;
use tonic::transport::Channel;
use tonic::{Request, Response, Status};
use tower::{Service as _, ServiceExt as _};

use super::retry::Kind;
use super::{Client, ClientError};

calls! {
    registry::verification_client::VerificationClient;

    /// Checks claims about one person. A mismatch is a verdict, never an error.
    ///
    /// # Errors
    /// As [`Client::read`].
    read verify(subject: Subject, options: ReadOptions) -> VerifyResponse =
        verify(VerifyRequest { subject: Some(subject), options: Some(options), receipt: false });

    /// Like [`Client::verify`], and also returns a signed receipt for the result.
    ///
    /// # Errors
    /// As [`Client::read`]; `RECEIPT_UNAVAILABLE` if none of the nodes signs receipts.
    read verify_with_receipt(subject: Subject, options: ReadOptions) -> VerifyResponse =
        verify(VerifyRequest { subject: Some(subject), options: Some(options), receipt: true });

    /// Verifies a receipt: a JWS alone, or with disclosures as "JWS~DISCLOSURE~".
    ///
    /// # Errors
    /// If no node responds. A string that is not a receipt is reported in the response, not as an error.
    ask verify_receipt(receipt: String) -> VerifyReceiptResponse =
        verify_receipt(VerifyReceiptRequest { receipt });

    /// Checks claims about 1 to 1,000 people at one revision, in the order of the subjects.
    ///
    /// # Errors
    /// As [`Client::read`]; people that do not exist are results, not errors.
    read batch_verify(subjects: Vec<Subject>, options: ReadOptions) -> BatchVerifyResponse =
        batch_verify(BatchVerifyRequest { subjects, options: Some(options) });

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
        verify_identifier_link(VerifyIdentifierLinkRequest {
            old_id_number,
            personal_id,
            options: Some(options),
        });

    /// Returns whether a personal id is active, and the ids that replaced it.
    ///
    /// # Errors
    /// `PERSON_NOT_FOUND` if it was never assigned; as [`Client::read`].
    read resolve_identifier(personal_id: String, options: ReadOptions) -> ResolveIdentifierResponse =
        resolve_identifier(ResolveIdentifierRequest { personal_id, options: Some(options) });

    /// Returns whether a credential is in force on a day, and the verdicts on claims about its holder. The context of
    /// `request` is filled in.
    ///
    /// # Errors
    /// As [`Client::read`], but never for an unknown credential: for that, the verdict is `UNKNOWN`.
    read verify_credential(request: VerifyCredentialRequest) -> VerifyCredentialResponse =
        verify_credential(VerifyCredentialRequest { ..request });

    /// Returns whether two people belong to one household, and checks their roles. The context of `request` is filled
    /// in.
    ///
    /// # Errors
    /// As [`Client::read`], with `person` or `other` as the field.
    read verify_household(request: VerifyHouseholdRequest) -> VerifyHouseholdResponse =
        verify_household(VerifyHouseholdRequest { ..request });
}

impl Client {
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
