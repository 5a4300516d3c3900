//! Build script: computes the digest of the source files that can affect the result of a write.

fn main() -> std::io::Result<()> {
    dancu_sources::export_digest("storage/state")
}
