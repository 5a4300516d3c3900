//! Issues receipts. [`dancu_receipt`] describes their format and verifies them, and this module re-exports it.
//!
//! | module | responsibility |
//! |---|---|
//! | `statement` | what a receipt states for each method |
//! | `issue` | builds and signs a receipt |
//! | `draft` | issues a receipt for `Verify` in one step |
//! | `signer` | this node's signing key |

mod draft;
pub mod fuzz;
mod issue;
mod signer;
mod statement;
#[cfg(test)]
mod tests;

pub use dancu_receipt::*;
pub use draft::{Answered, Draft};
#[doc(hidden)]
pub use issue::{Issuer, NotIssued, Unsigned, version_for};
pub use signer::{Keyring, Signer};
#[doc(hidden)]
pub use statement::Attestable;
