//! Build script: generates Rust constants and types for the translated messages in `locales/`, and sets `cfg(optimized)`.

fn main() -> Result<(), dancu_catalog::Error> {
    println!("cargo::rustc-check-cfg=cfg(optimized)");
    if std::env::var("OPT_LEVEL")? != "0" {
        println!("cargo::rustc-cfg=optimized");
    }
    dancu_catalog::generate()
}
