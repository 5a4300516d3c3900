//! The Rust client of dancu, a replicated population registry.
//!
//! - [`client`] reads, writes and verifies records. It fails over between nodes, and retries safely.
//! - [`proto`] has the requests and responses, and the gRPC services.
//! - [`receipt`] verifies signed responses offline.
//!
//! Depend on this crate with `default-features = false`. The default feature, `server`, adds the node and the command line, which
//! need RocksDB and a C++ compiler. The library never installs a global allocator.
//!
//! # Example
//!
//! This program verifies a name in the sandbox that `dancu dev --sample` starts:
//!
//! ```no_run
//! use dancu::client::{Certificates, Client, ClientOptions};
//! use dancu::proto::registry::{Attribute, Claim, PersonKey, ReadOptions, Subject, claim, person_key};
//!
//! #[tokio::main]
//! async fn main() -> Result<(), Box<dyn std::error::Error>> {
//!     let agency = Certificates::load("dancu-dev/certs/clients/agency-dancu-dev".as_ref())?;
//!     let options = ClientOptions {
//!         certificates: Certificates { agency: Some(agency), ..Default::default() },
//!         agency_id: "dancu-dev".into(),
//!         ..Default::default()
//!     };
//!     let client = Client::connect(vec!["127.0.0.1:7001".into(), "127.0.0.1:7002".into()], options)?;
//!
//!     let subject = Subject {
//!         key: Some(PersonKey { key: Some(person_key::Key::PersonalId("001190900001".into())) }),
//!         claims: vec![Claim {
//!             attribute: Attribute::FullName.into(),
//!             value: Some(claim::Value::Text("Nguyễn Thị Thúy".into())),
//!             ..Default::default()
//!         }],
//!         ..Default::default()
//!     };
//!     let response = client.verify(subject, ReadOptions::default()).await?;
//!     // A name also matches if the person has died, so act on the outcome.
//!     println!("{:?}: {:?}", response.outcome(), response.caveats().collect::<Vec<_>>());
//!     Ok(())
//! }
//! ```
//!
//! # Compatibility
//!
//! Messages gain fields, so end their literals with `..Default::default()`. Enums gain values, so give a `match` a wildcard arm. The
//! other paths that releases up to 0.5.0 documented, such as `dancu::raft`, are hidden here and keep working.

#[doc(inline)]
pub use dancu_client as client;
#[doc(inline)]
pub use dancu_proto as proto;

/// Verifies receipts: signed responses that their holder can show to a third party.
///
/// This needs only the receipt and the cluster's public keys, which [`Client::receipt_keys`](client::Client::receipt_keys) returns.
/// `src/receipt/lib.rs` describes the format.
///
/// ```no_run
/// use dancu::receipt::{KeySet, check};
///
/// let keys = KeySet::parse(&std::fs::read("jwks.json")?)?;
/// let receipt = check(&std::fs::read_to_string("thuy.receipt")?, &keys)?;
/// // A genuine receipt can attest any result.
/// println!("{}: {:?}", receipt.content.outcome, receipt.content.caveats);
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
pub mod receipt {
    #[cfg(feature = "fuzzing")]
    #[doc(hidden)]
    pub use dancu_node::receipt::fuzz;
    #[cfg(feature = "server")]
    #[doc(hidden)]
    pub use dancu_node::receipt::{
        Answered, Attestable, Draft, Issuer, Keyring, NotIssued, Signer, Unsigned, version_for,
    };
    #[doc(inline)]
    pub use dancu_receipt::{
        AuditPosition, Checked, Content, DOCUMENT_NOT_CHECKED, Disclosed, ID_CANCELLED, KEYS_PATH, Key,
        KeySet, MAX_BYTES, OTHER_DATE, Opened, PAST_STATE, Refused, UNDER_REVIEW, attested, check,
        disclosed_values, thumbprint,
    };
}

#[cfg(feature = "server")]
#[doc(hidden)]
pub use dancu_cli as cli;
#[cfg(feature = "server")]
#[doc(hidden)]
pub use dancu_domain as domain;
#[cfg(feature = "server")]
#[doc(hidden)]
pub use dancu_node::{audit, backup, raft, service, storage, testing};
#[doc(hidden)]
pub use dancu_runtime::{background, config, http, machine, metrics, telemetry, tls};
#[doc(hidden)]
pub use dancu_sha256 as sha256;
