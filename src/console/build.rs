//! Generates the typed messages of the catalog in `locales/`.

fn main() -> Result<(), dancu_catalog::Error> {
    dancu_catalog::generate()
}
