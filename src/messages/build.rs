//! Build script: generates Rust constants and types for the translated messages in `locales/`, and computes the digest of this
//! crate's source files.

fn main() -> Result<(), dancu_catalog::Error> {
    dancu_sources::export_digest(".")?;
    dancu_catalog::generate()
}
