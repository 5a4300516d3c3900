//! What a receipt states for each method that can return one. [`Attestable`] is the only part of receipts that differs between
//! methods.

use dancu_proto::json::word;
use dancu_proto::registry::claim::Value as Claimed;
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::{
    AttributeSet, AttributeVerdict, Claim, Consistency, HouseholdRole, IdentifierLink, KeyResolution,
    PartialDate, Person, PersonField, PersonKey, ReadAttributeSetRequest, ReadAttributeSetResponse,
    ReadHouseholdRequest, ReadHouseholdResponse, ReadPersonAttributesRequest, ReadPersonAttributesResponse,
    Receipt, RequestContext, ResponseMeta, Standing, VerifyCredentialRequest, VerifyCredentialResponse,
    VerifyHouseholdRequest, VerifyHouseholdResponse, VerifyIdentifierLinkRequest,
    VerifyIdentifierLinkResponse, VerifyRequest, VerifyResponse,
};
use dancu_receipt::{DOCUMENT_NOT_CHECKED, ID_CANCELLED, OTHER_DATE, PAST_STATE, UNDER_REVIEW, VERIFY};
use serde_json::{Map, Value, json};

/// The parts of a request and its response that a receipt attests.
#[derive(Default)]
pub struct Statement<'a> {
    pub meta: Option<&'a ResponseMeta>,
    /// The key that identified the person.
    pub subject: Option<PersonKey>,
    pub claims: &'a [Claim],
    /// One for each claim, or none if the claims were not compared.
    pub verdicts: &'a [AttributeVerdict],
    pub all_match: bool,
    pub standing: Standing,
    pub other_standing: Standing,
    /// The outcome besides the verdicts; empty if the method has none.
    pub result: &'static str,
    /// The limits of the result.
    pub caveats: Vec<String>,
    /// The date for which a document was checked.
    pub on: Option<PartialDate>,
    /// All other values, by name. Each becomes one disclosure.
    pub values: Vec<(String, Value)>,
}

impl Statement<'_> {
    /// All limits of the result, for a receipt that is issued `today`.
    pub fn caveats_on(&self, today: PartialDate) -> Vec<String> {
        let dates = self.claims.iter().filter_map(|claim| match &claim.value {
            Some(Claimed::Age(age)) => age.on,
            _ => claim.on,
        });
        let other_date = dates.chain(self.on).any(|on| on != today).then(|| OTHER_DATE.to_owned());
        let is_past = self.meta.is_some_and(|meta| meta.consistency_served() == Consistency::AsOf);
        let disputed = self.verdicts.iter().any(|it| it.under_review).then(|| UNDER_REVIEW.to_owned());
        self.caveats
            .iter()
            .cloned()
            .chain(other_date)
            .chain(is_past.then(|| PAST_STATE.to_owned()))
            .chain(disputed)
            .collect()
    }
}

/// A request that can ask for a receipt.
pub trait Attestable: prost::Message + Clone {
    type Response;
    const METHOD: &'static str;

    /// Clears the `receipt` flag, which is not part of what the request asks, and returns whether it was set.
    fn take_receipt_flag(&mut self) -> bool;
    fn context(&self) -> Option<&RequestContext>;
    fn statement<'a>(&'a self, response: &'a Self::Response) -> Statement<'a>;
    fn attach(response: &mut Self::Response, receipt: Receipt);
}

/// Implements [`Attestable`] from a table: the method's name, its messages, and the function that builds its statement.
macro_rules! attestable {
    ($($method:expr, $request:ident -> $response:ident = $statement:ident;)*) => {$(
        impl Attestable for $request {
            type Response = $response;
            const METHOD: &'static str = $method;

            fn take_receipt_flag(&mut self) -> bool {
                std::mem::take(&mut self.receipt)
            }

            fn context(&self) -> Option<&RequestContext> {
                self.context.as_ref()
            }

            fn statement<'a>(&'a self, response: &'a $response) -> Statement<'a> {
                let (meta, standing) = (response.meta.as_ref(), response.standing());
                Statement { meta, standing, ..$statement(self, response) }
            }

            fn attach(response: &mut $response, receipt: Receipt) {
                response.receipt = Some(receipt);
            }
        }
    )*};
}

attestable! {
    VERIFY, VerifyRequest -> VerifyResponse = claims;
    "VerifyIdentifierLink", VerifyIdentifierLinkRequest -> VerifyIdentifierLinkResponse = link;
    "VerifyCredential", VerifyCredentialRequest -> VerifyCredentialResponse = credential;
    "VerifyHousehold", VerifyHouseholdRequest -> VerifyHouseholdResponse = shared_household;
    "ReadPersonAttributes", ReadPersonAttributesRequest -> ReadPersonAttributesResponse = attributes;
    "ReadAttributeSet", ReadAttributeSetRequest -> ReadAttributeSetResponse = attribute_set;
    "ReadHousehold", ReadHouseholdRequest -> ReadHouseholdResponse = household;
}

fn claims<'a>(request: &'a VerifyRequest, response: &'a VerifyResponse) -> Statement<'a> {
    let subject = request.subject.as_ref();
    let by_document = subject.is_some_and(|it| !it.card_qr.is_empty() || is_document(it.key.as_ref()));
    Statement {
        caveats: caveats(is_cancelled(response.resolution.as_ref()), by_document),
        subject: subject.and_then(|subject| subject.key.clone()),
        claims: subject.map(|subject| subject.claims.as_slice()).unwrap_or_default(),
        verdicts: &response.verdicts,
        all_match: response.all_match,
        ..Statement::default()
    }
}

fn link(
    request: &VerifyIdentifierLinkRequest,
    response: &VerifyIdentifierLinkResponse,
) -> Statement<'static> {
    Statement {
        subject: Some(Key::PersonalId(request.personal_id.clone()).into()),
        all_match: response.link() == IdentifierLink::Linked,
        result: word(response.link()),
        caveats: caveats(is_cancelled(response.resolution.as_ref()), false),
        values: vec![named("old_id_number", &request.old_id_number)],
        ..Statement::default()
    }
}

fn credential<'a>(
    request: &'a VerifyCredentialRequest,
    response: &'a VerifyCredentialResponse,
) -> Statement<'a> {
    Statement {
        subject: request.credential.clone().map(|credential| Key::Credential(credential).into()),
        claims: &request.holder_claims,
        verdicts: &response.holder_verdicts,
        all_match: response.all_match,
        result: word(response.verdict()),
        on: request.on,
        caveats: caveats(is_cancelled(response.resolution.as_ref()), false),
        values: [
            named("on", request.on),
            named("issued_on", request.issued_on),
            named("expires_on", response.expires_on),
            named("credential_class", &response.credential_class),
        ]
        .into_iter()
        .chain(request.holder.as_ref().map(|holder| named("holder", holder)))
        .collect(),
        ..Statement::default()
    }
}

fn shared_household(
    request: &VerifyHouseholdRequest,
    response: &VerifyHouseholdResponse,
) -> Statement<'static> {
    let roles = [
        ("role", request.role(), response.role()),
        ("other_role", request.other_role(), response.other_role()),
    ];
    let roles = roles.into_iter().filter(|(_, claimed, _)| *claimed != HouseholdRole::Unspecified).map(
        |(name, claimed, verdict)| named(name, json!({ "claimed": word(claimed), "verdict": word(verdict) })),
    );
    Statement {
        subject: request.person.clone(),
        all_match: response.all_match,
        other_standing: response.other_standing(),
        result: word(response.same_household()),
        caveats: caveats(
            response.cancelled,
            is_document(request.person.as_ref()) || is_document(request.other.as_ref()),
        ),
        values: std::iter::once(named("other", &request.other)).chain(roles).collect(),
        ..Statement::default()
    }
}

fn attributes(
    request: &ReadPersonAttributesRequest,
    response: &ReadPersonAttributesResponse,
) -> Statement<'static> {
    let values = field_values(request.fields(), response.person.as_ref());
    read_of_person(request.key.as_ref(), response.resolution.as_ref(), values)
}

fn attribute_set(
    request: &ReadAttributeSetRequest,
    response: &ReadAttributeSetResponse,
) -> Statement<'static> {
    let fields = response.set.iter().flat_map(AttributeSet::fields);
    let values = field_values(fields, response.person.as_ref());
    read_of_person(request.key.as_ref(), response.resolution.as_ref(), values)
}

fn household(request: &ReadHouseholdRequest, response: &ReadHouseholdResponse) -> Statement<'static> {
    let number = named("residence_file_no", &response.residence_file_no);
    let members =
        response.members.iter().enumerate().map(|(i, member)| named(&format!("members[{i}]"), member));
    let values = std::iter::once(number).chain(members).collect();
    read(request.key.as_ref(), response.cancelled, values)
}

fn read_of_person(
    key: Option<&PersonKey>,
    resolution: Option<&KeyResolution>,
    values: Vec<(String, Value)>,
) -> Statement<'static> {
    let mut statement = read(key, is_cancelled(resolution), values);
    if let Some(fields) = resolution.map(|it| &it.under_review).filter(|fields| !fields.is_empty()) {
        statement.caveats.push(UNDER_REVIEW.to_owned());
        statement.values.push(named(UNDER_REVIEW, fields));
    }
    statement
}

fn read(key: Option<&PersonKey>, cancelled: bool, values: Vec<(String, Value)>) -> Statement<'static> {
    let caveats = caveats(cancelled, is_document(key));
    Statement { subject: key.cloned(), caveats, values, ..Statement::default() }
}

fn caveats(cancelled: bool, by_document: bool) -> Vec<String> {
    let all = [cancelled.then_some(ID_CANCELLED), by_document.then_some(DOCUMENT_NOT_CHECKED)];
    all.into_iter().flatten().map(str::to_owned).collect()
}

fn is_cancelled(resolution: Option<&KeyResolution>) -> bool {
    resolution.is_some_and(|resolution| resolution.cancelled)
}

fn is_document(key: Option<&PersonKey>) -> bool {
    matches!(key, Some(PersonKey { key: Some(Key::Credential(_)) }))
}

/// The fields of a record in their JSON form. A requested field without a value is null.
fn field_values(
    requested: impl Iterator<Item = PersonField>,
    person: Option<&Person>,
) -> Vec<(String, Value)> {
    let mut values: Map<String, Value> =
        requested.map(|field| (word(field).to_owned(), Value::Null)).collect();
    if let Value::Object(fields) = json!(person) {
        // A receipt is shown to third parties, who must not learn of a protection.
        let is_attested = |name: &str| !["uid", "record_revision", "protections"].contains(&name);
        values.extend(fields.into_iter().filter(|(name, _)| is_attested(name)));
    }
    values.into_iter().collect()
}

fn named(name: &str, value: impl serde::Serialize) -> (String, Value) {
    (name.to_owned(), json!(value))
}
