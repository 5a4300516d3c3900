//! Shows that the searches can fail.

use dancu_defects::Defect;

/// Runs each injected bug in a separate process, because a process can have only one.
#[test]
#[ignore = "slow"]
fn search_finds_seeded_defects() {
    let of_fields = [Defect::ReasonsForAll, Defect::FiguresOfAnyMoment];
    let of_secrets =
        [Defect::HistoryForAll, Defect::StandingForAll, Defect::TokenOnMismatch, Defect::TokenOfSurvivor];
    let of_fields = of_fields.map(|defect| (defect, "licence_tells_no_field_that_it_does_not_name"));
    let of_secrets = of_secrets
        .map(|defect| (defect, "secrets::licence_tells_no_past_standing_or_token_that_it_does_not_cover"));
    let of_protections = [Defect::UnveiledPast, Defect::UnveiledHousehold, Defect::UnveiledResidents]
        .map(|defect| (defect, "protected::licence_tells_no_protected_data_without_the_right"));
    for (defect, test) in of_fields.into_iter().chain(of_secrets).chain(of_protections) {
        let mut search = std::process::Command::new(std::env::current_exe().unwrap());
        search.args([
            &format!("service::tests::live::licensed::search::{test}"),
            "--exact",
            "--include-ignored",
        ]);
        let found = search.env("DANCU_DEFECT", defect.name()).env_remove("DANCU_SEED").output().unwrap();
        let printed = String::from_utf8_lossy(&found.stdout);
        assert!(printed.contains(" tells it: ") && !found.status.success(), "{defect:?}: {printed}");
    }
}
