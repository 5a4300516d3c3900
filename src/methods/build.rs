//! Build script: generates Rust constants and types for the translated messages in `locales/`.

fn main() -> Result<(), dancu_catalog::Error> {
    dancu_catalog::generate()
}
