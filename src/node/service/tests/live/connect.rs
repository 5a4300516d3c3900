//! Tests the Connect protocol with a node: the JSON of requests and responses, and invalid requests.

mod stock_clients;

use std::net::SocketAddr;

use hyper::Version;
use serde_json::{Value, json};

use super::*;
use crate::service::tests::connect::{VERSIONS, ask, get, post, whole};
use dancu_store::receipt::{KEYS_PATH, KeySet};

impl Server {
    /// Calls a method with JSON. Returns the HTTP status and the response.
    async fn post(&self, version: Version, method: &str, request: impl Into<bytes::Bytes>) -> (u16, Value) {
        let (status, content_type, body) = self.send(version, method, "application/json", request).await;
        assert_eq!(content_type, "application/json");
        (status, serde_json::from_slice(&body).unwrap())
    }

    async fn send(
        &self,
        version: Version,
        method: &str,
        content_type: &str,
        request: impl Into<bytes::Bytes>,
    ) -> (u16, String, bytes::Bytes) {
        let address: SocketAddr = self.address.trim_start_matches("http://").parse().unwrap();
        let request =
            post(&format!("/dancu.registry.v1.{method}"), &[("content-type", content_type)], request);
        whole(ask(address, version, request).await).await
    }
}

/// A request to verify the given name of the first person.
fn question(given: &str) -> Value {
    let claims = json!([{ "attribute": "given_name", "text": given }]);
    json!({ "subject": { "key": { "personal_id": person(1).personal_id }, "claims": claims } })
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn json_calls_write_read_and_verify() {
    let server = Server::ready(LimitsConfig::default()).await;
    let create = json!({
        "context": { "request_id": "r1", "agency_id": "A1" },
        "create": { "person": {
            "personal_id": person(1).personal_id,
            "birth_date": "1990-05-17",
            "gender": "female",
            "birth_name": { "family": "Nguyễn", "given": "Thúy" },
        } },
    });
    let context = json!({ "request_id": "c1", "agency_id": "A1" });
    let check = json!({ "context": context, "write": { "create": create["create"] } }).to_string();
    let (status, checked) = server.post(VERSIONS[0], "PopulationRegistry/CheckWrite", check).await;
    assert_eq!((status, &checked["changed"]), (200, &json!(true)), "{checked}");
    for version in VERSIONS {
        // The second iteration is a retry of the same write.
        let (status, written) =
            server.post(version, "PopulationRegistry/CreatePerson", create.to_string()).await;
        assert_eq!((status, &written["written"]["person_uid"]), (200, &json!(1)), "{written}");
        let key = json!({ "key": { "person_uid": 1 } }).to_string();
        let (status, read) = server.post(version, "PopulationRegistry/ReadPerson", key).await;
        assert_eq!((status, &read["person"]["birth_name"]["given"]), (200, &json!("Thúy")), "{read}");
        assert_eq!(read["person"]["birth_date"], "1990-05-17");
        for (given, verdict) in [("Thúy", "match"), ("Thùy", "no_match")] {
            let (status, verified) =
                server.post(version, "Verification/Verify", question(given).to_string()).await;
            assert_eq!((status, &verified["verdicts"][0]["verdict"]), (200, &json!(verdict)), "{verified}");
        }
    }
    server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn json_streams_have_an_answer_for_each_request() {
    let server = Server::ready(LimitsConfig::default()).await;
    server.create("r1", person(1)).await.unwrap();
    let envelope = |message: String| {
        [&[0][..], &u32::try_from(message.len()).unwrap().to_be_bytes(), message.as_bytes()].concat()
    };
    let requests: Vec<u8> = (1..=3)
        .flat_map(|sequence| {
            envelope(json!({ "sequence": sequence, "request": question("Thúy") }).to_string())
        })
        .collect();
    for version in VERSIONS {
        let (status, content_type, mut body) = server
            .send(version, "Verification/VerifyStream", "application/connect+json", requests.clone())
            .await;
        assert_eq!((status, content_type.as_str()), (200, "application/connect+json"));
        let mut answers = Vec::new();
        while !body.is_empty() {
            let length = usize::try_from(u32::from_be_bytes(body[1..5].try_into().unwrap())).unwrap();
            let envelope = body.split_to(5 + length);
            let message: Value = serde_json::from_slice(&envelope[5..]).unwrap();
            answers.push((
                envelope[0],
                message["sequence"].clone(),
                message["response"]["all_match"].clone(),
            ));
        }
        let mut expected: Vec<_> = (1..=3).map(|sequence| (0, json!(sequence), json!(true))).collect();
        expected.push((2, Value::Null, Value::Null));
        assert_eq!(answers, expected, "{version:?}");
    }
    server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn bad_json_is_refused_with_the_field_and_the_place() {
    let server = Server::ready(LimitsConfig::default()).await;
    let many = format!(r#"{{"subject":{{"claims":[{}]}}}}"#, vec!["{}"; 2_000].join(","));
    for (request, status, reason, field, message) in [
        ("", 400, "FIELD_INVALID", "", "not JSON"),
        ("{\n\"subject\": {", 400, "FIELD_INVALID", "subject", "line 2"),
        (r#"{"subject":{"kye":1}}"#, 400, "FIELD_INVALID", "subject.kye", "no such field"),
        (r#"{"receipt":true,"receipt":true}"#, 400, "FIELD_INVALID", "", "duplicate field `receipt`"),
        (r#"{"options":{"revision":"7"}}"#, 400, "FIELD_INVALID", "options.revision", "expected"),
        (
            r#"{"subject":{"claims":[{"attribute":"shoe_size"}]}}"#,
            400,
            "FIELD_INVALID",
            "subject.claims[0].attribute",
            "expected one of",
        ),
        (
            r#"{"subject":{"claims":[{"attribute":"birth_date","date":"31.12.1990"}]}}"#,
            400,
            "DATE_INVALID",
            "subject.claims[0].date",
            "YYYY-MM-DD",
        ),
        (many.as_str(), 400, "TOO_LARGE", "", "split it"),
        // The errors are the same as over gRPC.
        ("{}", 400, "FIELD_INVALID", "subject", "is required"),
        (
            r#"{"subject":{"key":"uid=7","claims":[{"attribute":"gender"}]}}"#,
            404,
            "PERSON_NOT_FOUND",
            "subject.key",
            "",
        ),
    ] {
        let (got, error) = server.post(Version::HTTP_11, "Verification/Verify", request.to_owned()).await;
        let shown = &error["details"][0]["debug"];
        let told = (got, shown["reason"].as_str(), shown["metadata"]["field"].as_str().unwrap_or_default());
        assert_eq!(told, (status, Some(reason), field), "{request:.80}: {error}");
        assert!(shown["metadata"]["message_id"].is_string(), "{request:.80}: {error}");
        assert!(error["message"].as_str().unwrap().contains(message), "{request:.80}: {error}");
    }
    server.shutdown().await;
}

impl Server {
    async fn get(&self, path: &str) -> (u16, String, bytes::Bytes) {
        let address: SocketAddr = self.address.trim_start_matches("http://").parse().unwrap();
        whole(ask(address, Version::HTTP_11, get(path)).await).await
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn descriptors_and_the_keys_of_receipts_are_read_by_get() {
    let server = Server::waiting(LimitsConfig::default()).await;
    let (status, _, body) = server.get("/descriptors.binpb").await;
    assert_eq!((status, &body[..]), (200, dancu_proto::DESCRIPTORS));
    let (status, content_type, body) = server.get(KEYS_PATH).await;
    assert_eq!((status, content_type.as_str()), (503, "application/json"), "{body:?}");
    server.shutdown().await;

    let server = Server::ready(LimitsConfig::default()).await;
    let (status, content_type, body) = server.get(KEYS_PATH).await;
    assert_eq!((status, content_type.as_str()), (200, "application/jwk-set+json"), "{body:?}");
    KeySet::parse(&body).unwrap();
    server.shutdown().await;
}

/// Every `$ref` resolves to a schema, and a request built from the OpenAPI description has the API's fields.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn openapi_describes_every_method_without_streams() {
    let server = Server::waiting(LimitsConfig::default()).await;
    let (status, content_type, body) = server.get("/openapi.json").await;
    assert_eq!((status, content_type.as_str()), (200, "application/json"));
    let api: Value = serde_json::from_slice(&body).unwrap();
    let paths = api["paths"].as_object().unwrap();
    assert!(paths.contains_key("/dancu.cluster.v1.ClusterAdmin/Status"));
    assert!(!paths.contains_key("/dancu.registry.v1.ChangeFeed/Follow"));
    let text = String::from_utf8(body.to_vec()).unwrap();
    for reference in text.split("\"#/components/schemas/").skip(1) {
        let name = reference.split('"').next().unwrap();
        assert!(api["components"]["schemas"][name].is_object(), "{name}");
    }
    let schemas = &api["components"]["schemas"];
    assert!(schemas["Gender"]["enum"].as_array().unwrap().contains(&json!("female")));
    assert_eq!(schemas["Person"]["properties"]["birth_date"]["$ref"], "#/components/schemas/PartialDate");
    assert!(schemas["MatchStrength"]["enum"].as_array().unwrap().contains(&json!("unspecified")));
    assert!(schemas["Attribute"]["description"].as_str().unwrap().contains("ISO 3166"));
    assert_eq!(schemas["VerifyResponse"]["properties"]["all_match"]["default"], false);
    assert_eq!(schemas["GuessBudget"]["properties"]["left"]["default"], 0);
    assert_eq!(schemas["VerifyRequest"]["required"], json!(["subject"]));
    assert_eq!(schemas["CreatePersonRequest"]["required"], json!(["context", "create"]));
    assert!(schemas["Person"].get("required").is_none(), "a policy may withhold any field");
    assert_eq!(schemas["PersonKey"]["then"]["oneOf"].as_array().unwrap().len(), 5);
    assert_eq!(api["components"]["securitySchemes"]["certificate"]["type"], "mutualTLS");
    assert!(paths.values().all(|path| path["post"]["summary"] != ""));
    assert!(schemas["Person"]["description"].as_str().unwrap().starts_with(char::is_alphabetic));
    server.shutdown().await;
}
