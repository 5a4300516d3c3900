//! An example client that verifies a person's details with `dancu::client`, and checks the signed receipt. Its arguments are a
//! node's address, a certificate directory and the person's personal ID:
//!
//!     cargo run -- 127.0.0.1:7001 dancu-dev/certs/clients/agency-dancu-dev 001190987654

use std::error::Error;
use std::path::Path;

use dancu::client::{Certificates, Client, ClientOptions, receipt_text};
use dancu::proto::json::word;
use dancu::proto::registry::claim::Value;
use dancu::proto::registry::person_key::Key;
use dancu::proto::registry::{Attribute, Claim, LegalBasis, PartialDate, PersonKey, ReadOptions, Subject};
use dancu::receipt::{KeySet, check};

/// The library leaves the choice of an allocator to the program.
#[global_allocator]
static ALLOCATOR: std::alloc::System = std::alloc::System;

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [addresses, directory, personal_id] = arguments.as_slice() else {
        return Err("usage: verify ADDRESS[,ADDRESS...] CERTIFICATE_DIRECTORY PERSONAL_ID".into());
    };
    let certificates =
        Certificates { agency: Some(Certificates::load(Path::new(directory))?), ..Certificates::default() };
    let options = ClientOptions {
        agency_id: certificates.agency_id().ok_or("this is not an agency's certificate")?.to_owned(),
        certificates,
        purpose: "know-your-customer".to_owned(),
        legal_basis: LegalBasis::Law,
        procedure_code: "2.002341".to_owned(),
        ..ClientOptions::default()
    };
    let client = Client::connect(addresses.split(',').map(str::to_owned).collect(), options)?;

    let claim = |attribute: Attribute, value| Claim {
        attribute: attribute.into(),
        value: Some(value),
        ..Claim::default()
    };
    let subject = Subject {
        key: Some(PersonKey { key: Some(Key::PersonalId(personal_id.clone())) }),
        claims: vec![
            claim(Attribute::FullName, Value::Text("Nguyễn Thị Thúy".to_owned())),
            claim(Attribute::BirthDate, Value::Date(PartialDate { year: 1990, month: 5, day: 17 })),
        ],
        ..Subject::default()
    };
    let response = client.verify_with_receipt(subject, ReadOptions::default()).await?;
    let verdicts: Vec<&str> = response.verdicts.iter().map(|it| word(it.verdict())).collect();
    println!("verdicts: {}", verdicts.join(" "));
    println!("outcome: {}", word(response.outcome()));

    // Anyone who has the cluster's public keys can do this, offline.
    let keys = KeySet::parse(client.receipt_keys().await?.as_bytes())?;
    check(&receipt_text(&response.receipt.ok_or("there is no receipt")?), &keys)?;
    Ok(())
}
