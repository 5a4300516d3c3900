//! Build script: computes the digest of this crate's source files.

fn main() -> std::io::Result<()> {
    dancu_sources::export_digest(".")
}
