//! Tests the life of documents through the command line: expiry, loss, a vehicle's sale and the holder's death.

use serde_json::json;

use crate::register_tools::two_clerks;

const LAN: &str = "001188246810";
const NAM: &str = "001085135790";

#[test]
#[ignore = "slow"]
fn documents_are_in_force_only_as_they_really_are() {
    let (_folder, dev, here, there) = two_clerks();
    for (id, given, born, gender) in
        [(LAN, "Lan", "1988-03-09", "female"), (NAM, "Nam", "1985-07-02", "male")]
    {
        let name = json!({ "family": "Đỗ", "given": given });
        let person = json!({ "personal_id": id, "birth_name": name, "birth_date": born, "gender": gender });
        here.does(&["person", "create", &person.to_string()]);
    }
    let document =
        |kind, number, day| json!({ "type": kind, "number": number, "issued_on": day }).to_string();
    let issue =
        |id: &str, kind, number, day| here.does(&["credential", "issue", id, &document(kind, number, day)]);
    let verdict = |code, words: &[&str]| {
        there.ends(code, &[&["credential", "verify"], words].concat())["verdict"].clone()
    };

    // An expired card is not listed as valid.
    let expired = json!({ "type": "citizen_id_card", "number": NAM, "expires_on": "2025-08-04" });
    here.does(&["credential", "issue", NAM, &expired.to_string()]);
    let shown = there.shows(0, &["credential", "list", NAM]);
    assert!(shown.contains("NOT in force: expired") && !shown.contains("valid"), "{shown}");

    // A lost card is replaced, and then fails.
    let card = format!("identity_card={LAN}");
    let qr = |issued| format!("{LAN}||Đỗ Lan|09031988|Nữ|Hà Nội|{issued}||||\r\n");
    issue(LAN, "identity_card", LAN, "2024-08-25");
    here.fails(
        1,
        &["credential", "issue", LAN, &document("identity_card", LAN, "2025-03-10")],
        "revoke it first",
    );
    here.does(&["credential", "revoke", &card, "--since", "01/03/2025"]);
    issue(LAN, "identity_card", LAN, "2025-03-10");
    here.does(&["eid", "level", &qr("10032025"), "2"]);
    assert_eq!(verdict(0, &[&card, "--issued", "10/03/2025"]), "in_force");
    assert_eq!(verdict(0, &["--qr", &qr("10032025")]), "in_force");
    assert_eq!(verdict(1, &["--qr", &qr("25082024")]), "replaced");
    assert_eq!(verdict(1, &[&card]), "issue_date_required");

    // A number with Đ, however it is typed.
    issue(LAN, "practising_certificate", "000123/ĐNAI-CCHN", "2015-01-05");
    assert_eq!(verdict(0, &["practising_certificate=000123/\u{D0}nai-cchn"]), "in_force");

    // Her documents end with her death, and her vehicle passes to an heir.
    issue(LAN, "vehicle_registration", "30A-123.45", "2022-01-10");
    here.does(&["event", "death", LAN, "--on", "01/06/2025"]);
    let listed = there.does(&["credential", "list", LAN]);
    assert_eq!(
        (&listed["standing"], &listed["verdicts"]),
        (&json!("deceased"), &json!(vec!["holder_deceased"; 3]))
    );
    assert!(there.shows(1, &["credential", "verify", "--qr", &qr("10032025")]).contains("DECEASED"));
    assert!(there.shows(0, &["eid", "show", LAN]).contains("DECEASED"));
    here.does(&["credential", "revoke", "vehicle_registration=30A-123.45", "--since", "01/06/2025"]);
    issue(NAM, "vehicle_registration", "30A-123.45", "2025-07-01");
    let heir = ["vehicle_registration=30A-123.45", "--issued", "01/07/2025", "--name", "Đỗ Nam"];
    assert_eq!(verdict(0, &heir), "in_force");
    dev.interrupt();
}
