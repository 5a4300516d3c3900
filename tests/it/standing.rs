//! Tests that a "yes" means what its reader takes it for. The agencies of the sample file `cluster/policy.toml` use the command
//! line to ask about people who are dead, missing or inactive, about replaced values, and with names that lack diacritics.

use dancu_harness::command::run;
use dancu_harness::dev::Dev;
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::register_tools::{Clerk, two_clerks};

const SAMPLE_POLICIES: &str = include_str!("../../cluster/policy.toml");

/// The personal id, CMND number and given name of each registered person.
const PEOPLE: [[&str; 3]; 4] = [
    ["001190000001", "012000001", "Thúy"],
    ["001190000002", "012000002", "Mai"],
    ["001190000003", "012000003", "Lan"],
    ["001190000004", "012000004", "Hoa"],
];

/// The personal id and the name of the first person.
const ID: &str = PEOPLE[0][0];
const NAME: &str = "Nguyễn Thị Thúy";

/// A cluster with the sample policies and [`PEOPLE`].
struct Sample {
    folder: TempDir,
    dev: Dev,
    /// An agency that may do everything, and whose policy does not require a living person.
    registrar: Clerk,
    bank: Clerk,
    tax: Clerk,
    shop: Clerk,
}

impl Sample {
    fn start() -> Self {
        let (folder, dev, registrar, _) = two_clerks();
        let agency = |id: &str, context: &str| {
            let certificates = dev.folder("tls").ancestors().nth(2).unwrap().to_str().unwrap().to_owned();
            let (code, _, err) = run(["certs", "issue", "--folder", &certificates, "agency", id]);
            assert_eq!(code, 0, "{err}");
            let tls = format!("{certificates}/clients/agency-{id}");
            Clerk::at(&dev, 3).with(["--tls", &tls].into_iter().chain(context.split(' ')))
        };
        let bank = agency("BANK01", "--purpose know-your-customer --basis law --in-procedure 2.002341");
        let tax = agency("G12.01", "--purpose tax-code --basis law --in-procedure 1.001612");
        let shop = agency("SHOP01", "--purpose sale --basis contract");
        let sample = Self { folder, dev, registrar, bank, tax, shop };
        sample.registrar.does(&["policy", "apply", &sample.write("policy.toml", SAMPLE_POLICIES)]);
        for [id, cmnd, given] in PEOPLE {
            let person = json!({
                "personal_id": id, "old_id_numbers": [cmnd], "birth_date": "1990-05-17", "gender": "female",
                "birth_name": { "family": "Nguyễn", "middle": "Thị", "given": given }, "nationalities": ["VN"],
                "permanent_residence": { "unit_code": "00070", "unit_edition": "v34", "detail": "Số 1" },
                "residence_file_no": "HS001", "household_role": if id == ID { "head" } else { "sibling" },
            });
            sample.registrar.does(&["person", "create", &person.to_string()]);
        }
        sample
    }

    fn path(&self, name: &str) -> String {
        self.folder.path().join(name).to_str().unwrap().to_owned()
    }

    /// Writes a file and returns its path.
    fn write(&self, name: &str, text: &str) -> String {
        std::fs::write(self.path(name), text).unwrap();
        self.path(name)
    }

    /// Checks a list of personal ids and names, with the right birth date, and returns the rows of the copy.
    fn check(&self, agency: &Clerk, code: i32, rows: &[(&str, String)]) -> Vec<Value> {
        let rows: String = rows.iter().map(|(id, name)| format!("{id},{name},17/05/1990\n")).collect();
        self.check_table(agency, code, &format!("Số CCCD,Họ và tên,Ngày sinh\n{rows}"))
    }

    fn check_table(&self, agency: &Clerk, code: i32, table: &str) -> Vec<Value> {
        let copy = self.path("copy.ndjson");
        agency.ends(code, &["check", &self.write("list.csv", table), "--output", &copy]);
        std::fs::read_to_string(copy).unwrap().lines().map(|row| serde_json::from_str(row).unwrap()).collect()
    }

    /// Records that the second person has died, that the third is missing, and that the record of the fourth is inactive.
    fn record_standings(&self) {
        let missing = json!({ "death": { "person": { "personal_id": PEOPLE[2][0] }, "on": "2026-01-31", "missing": true } });
        self.registrar.does(&["event", "death", "--id", PEOPLE[1][0], "--on", "31/01/2026"]);
        self.registrar.does(&["event", &missing.to_string()]);
        self.registrar.does(&["person", "status", "--id", PEOPLE[3][0], "inactive"]);
    }
}

fn column<'r>(rows: &'r [Value], field: &str) -> Vec<&'r str> {
    rows.iter().map(|row| row[field].as_str().unwrap_or_default()).collect()
}

#[test]
#[ignore = "slow"]
fn standing_is_reported_by_every_verification_and_read() {
    let sample = Sample::start();
    let Sample { registrar, bank, tax, shop, .. } = &sample;
    let card = json!({ "type": "identity_card", "number": PEOPLE[1][0], "issued_on": "2025-01-10" });
    registrar.does(&["credential", "issue", "--id", PEOPLE[1][0], &card.to_string()]);
    sample.record_standings();
    assert!(bank.shows(0, &["verify", ID, "--name", NAME]).ends_with("\nall claims match\nCONFIRMED\n"));

    for ([id, cmnd, given], standing) in PEOPLE.into_iter().skip(1).zip(["deceased", "missing", "inactive"]) {
        let (name, warning) = (format!("Nguyễn Thị {given}"), format!("{}: ", standing.to_uppercase()));
        let verify = ["verify", "--id", id, "--name", &name];
        let shown = bank.shows(1, &verify);
        assert!(
            shown.contains(&format!("all claims match\n{warning}")) && shown.contains("FAILS"),
            "{shown}"
        );
        let refused = shop.ends(1, &verify);
        assert_eq!((&refused["standing"], &refused["living_required"]), (&json!(standing), &json!(true)));
        // These policies do not require a living person, so the exit code stays 0.
        for shown in [
            tax.shows(0, &verify),
            tax.shows(0, &["link", cmnd, id]),
            registrar.shows(0, &["uin", "resolve", id]),
            registrar.shows(0, &["household", "show", id]),
            registrar.shows(0, &["person", "history", id]),
        ] {
            assert!(shown.contains(&warning) && !shown.contains("FAILS"), "{shown}");
        }
        // A bare record stays valid JSON, and the warning goes to standard error.
        for read in [
            tax.arguments(&["attributes", id, "--fields", "gender"]),
            registrar.arguments(&["person", "get", id]),
        ] {
            let (code, out, err) = run(read);
            assert!(
                code == 0 && serde_json::from_str::<Value>(&out).is_ok() && err.starts_with(&warning),
                "{out}{err}"
            );
        }
        assert_eq!(tax.does(&["attributes", id, "--procedure", "1.001612"])["standing"], standing);
        assert_eq!(
            bank.ends(1, &["verify", id, "--name", "Người Khác"])["standing"],
            "",
            "a stranger learns nothing"
        );
    }

    let shown = registrar.shows(0, &["person", "find", "--name", "Nguyễn Thị Mai"]);
    assert!(shown.contains("Nguyễn Thị Mai (DECEASED)"), "{shown}");
    let shown = registrar.shows(0, &["household", "show", ID]);
    assert!(shown.contains("Nguyễn Thị Lan (MISSING)"), "{shown}");
    let shown = registrar.shows(0, &["household", "verify", ID, PEOPLE[2][0]]);
    assert!(shown.contains("all match\nother person: MISSING"), "{shown}");
    let card = format!("identity_card={}", PEOPLE[1][0]);
    assert_eq!(bank.ends(1, &["credential", "verify", &card])["verdict"], "holder_deceased");
    sample.dev.interrupt();
}

#[test]
#[ignore = "slow"]
fn standing_is_reported_by_list_checks_and_receipts() {
    let sample = Sample::start();
    let Sample { registrar, bank, tax, .. } = &sample;
    sample.record_standings();
    let rows = PEOPLE.map(|[id, _, given]| (id, format!("Nguyễn Thị {given}")));
    for agency in [bank, tax] {
        let copy = sample.check(agency, 1, &rows);
        assert_eq!(column(&copy, "result"), ["same", "dead_or_missing", "dead_or_missing", "inactive"]);
        assert_eq!(column(&copy, "standing"), ["alive", "deceased", "missing", "inactive"]);
    }
    let only_numbers = format!("Số CCCD,Ghi chú\n{},x\n", PEOPLE[1][0]);
    assert_eq!(column(&sample.check_table(tax, 1, &only_numbers), "result"), ["dead_or_missing"]);

    let ([dead, cmnd, _], missing) = (PEOPLE[1], PEOPLE[2][0]);
    let commands: [(&Clerk, i32, &[&str], &str); 6] = [
        (bank, 1, &["verify", dead, "--name", "Nguyễn Thị Mai", "--born", "17/05/1990"], "DECEASED"),
        (tax, 0, &["link", cmnd, dead], "DECEASED"),
        (tax, 0, &["attributes", dead, "--fields", "gender"], "DECEASED"),
        (tax, 0, &["attributes", dead, "--procedure", "1.001612"], "DECEASED"),
        (registrar, 0, &["household", "show", missing], "MISSING"),
        (registrar, 0, &["household", "verify", missing, ID], "MISSING"),
    ];
    for (index, (agency, code, command, standing)) in commands.into_iter().enumerate() {
        let receipt = sample.path(&format!("{index}.jws"));
        agency.ends(code, &[command, &["--receipt", &receipt]].concat());
        let (code, out, err) = run(registrar.arguments(&["receipt", "verify", &receipt]));
        assert!(code == 0 && out.contains(standing), "{command:?}: {out}{err}");
    }
    sample.dev.interrupt();
}

#[test]
fn bank_matches_names_without_diacritics_by_default() {
    let sample = Sample::start();
    let Sample { bank, tax, .. } = &sample;
    let verify = ["verify", "--id", ID, "--name", "NGUYEN THI THUY"];
    let shown = bank.shows(0, &verify);
    assert!(shown.contains("full_name match folded only diacritics"), "{shown}");
    bank.does(&[&verify[..], &["--require", "folded"]].concat());
    let copy = sample.check(bank, 0, &[(ID, "NGUYEN THI THUY".to_owned())]);
    assert!(copy[0]["result"] == "same" && column(&copy, "note")[0].contains("diacritics"), "{copy:?}");
    let card = format!("{ID}|012000001|NGUYEN THI THUY|17051990|Nữ|Số 9, Bắc Ninh|10012025");
    let shown = bank.shows(0, &["verify", "--qr", &card]);
    assert!(
        shown.contains("birth_date match") && shown.contains("NOT CONFIRMED\n- the document is unknown"),
        "{shown}"
    );

    assert!(shown.contains("NOT compared, because your agency may not verify"), "{shown}");
    assert_eq!(bank.ends(0, &["verify", &card])["skipped"][0], "old_id_number");
    assert_eq!(bank.shows(1, &["verify", &card, "--strict"]), shown, "a scan is a card wherever it is given");

    // `--require` overrides the default. This is the first of the bank's five failed attempts.
    let strict = bank.ends(1, &[&verify[..], &["--require", "canonical"]].concat());
    assert_eq!(strict["guesses"]["left"], 4);
    // The policy of the tax office does not accept such names.
    let shown = tax.shows(1, &verify);
    assert!(shown.contains("full_name no_match folded only diacritics"), "{shown}");
    assert_eq!(run(tax.arguments(&[&verify[..], &["--require", "folded"]].concat())).0, 2);
    sample.dev.interrupt();
}

#[test]
fn as_of_reveals_no_replaced_value_without_the_history_permission() {
    let sample = Sample::start();
    let Sample { registrar, tax, .. } = &sample;
    let as_of = format!("--consistency=as-of={}", registrar.does(&["person", "get", ID])["meta"]["revision"]);
    registrar.does(&["event", "correct", ID, "--name", "Nguyễn Thị Khác"]);
    registrar.does(&["person", "patch", ID, r#"{"current_residence": {"country": "FR"}}"#]);

    let name = ["attributes", ID, "--fields", "birth_name", &as_of];
    assert_eq!(registrar.does(&name)["person"]["birth_name"]["given"], "Thúy");
    let procedure = ["attributes", ID, "--procedure", "1.001612", &as_of];
    for command in
        [&name[..], &procedure, &["verify", ID, "--name", NAME, &as_of], &["person", "history", ID]]
    {
        let (code, out, err) = run(tax.arguments(command));
        assert!(code != 0 && out.is_empty() && !err.contains("Thúy"), "{command:?}: {out}{err}");
    }
    let unchanged = tax.does(&["attributes", PEOPLE[1][0], "--fields", "birth_name", &as_of]);
    assert_eq!(unchanged["person"]["birth_name"]["given"], "Mai");
    sample.dev.interrupt();
}

#[test]
fn shop_gets_a_token_only_for_matching_claims() {
    let sample = Sample::start();
    let token = |code, claims: &[&str]| {
        sample.shop.ends(code, &[&["verify", ID], claims].concat())["resolution"]["token"].clone()
    };
    let own = token(0, &["--name", NAME]);
    assert!(own.as_str().is_some_and(|token| !token.is_empty()), "{own}");
    assert_eq!(token(1, &["--name", "Người Khác"]), "");
    assert_eq!(token(1, &["--name", NAME, "--age-at-least", "90", "--on", "31/01/2026"]), "");

    // The shop may not verify the birth date in the list, which must not cost it the token of a matching row.
    let copy =
        sample.check(&sample.shop, 1, &[(ID, NAME.to_owned()), (PEOPLE[1][0], "Người Khác".to_owned())]);
    assert_eq!(column(&copy, "result"), ["same", "differs"]);
    assert_eq!(column(&copy, "token"), [own.as_str().unwrap(), ""]);
    sample.dev.interrupt();
}

#[test]
fn shop_gains_nothing_by_losing_its_tokens() {
    let sample = Sample::start();
    let Sample { registrar, shop, .. } = &sample;
    // The shop may read a field instead, so that only its former tokens can be the reason for a denial.
    let without_tokens =
        SAMPLE_POLICIES.replace("operations = [\"token\", \"subscribe\"]", "read = [\"gender\"]");
    assert_ne!(without_tokens, SAMPLE_POLICIES);
    registrar.does(&["policy", "apply", &sample.write("policy.toml", &without_tokens)]);

    assert_eq!(shop.does(&["verify", ID, "--name", NAME])["resolution"]["token"], "");
    let feed = "name = \"shop\"\nagency = \"SHOP01\"\npurpose = \"sale\"\nlegal_basis = \"contract\"\nfields = [\"gender\"]\n";
    let feed = sample.write("feed.toml", feed);
    for (agency, command) in [
        (shop, &["verify", "--uid", "1", "--name", NAME][..]),
        (shop, &["attributes", "--uid", "1", "--fields", "gender", "--consistency", "as-of=1"]),
        (registrar, &["feed", "put", &feed]),
    ] {
        let (code, out, err) = run(agency.arguments(command));
        assert!(code != 0 && out.is_empty() && err.contains("token"), "{command:?}: {out}{err}");
    }
    sample.dev.interrupt();
}

#[test]
fn clerk_is_told_about_missing_nationalities_and_probable_duplicates() {
    let sample = Sample::start();
    let registrar = &sample.registrar;
    let table = "Số định danh,Họ và tên,Ngày sinh,Giới tính\n001190000005,Lê Thị Cam,17/05/1990,Nữ\n";
    let (list, mapping) =
        (sample.write("people.csv", table), sample.write("mapping.toml", "lost_zeros = true\n"));
    let shown = registrar.shows(0, &["import", "--mapping", &mapping, &list]);
    assert!(shown.contains("no nationality for 1 person"), "{shown}");
    registrar.ends(1, &["verify", "001190000005", "--nationality", "VN"]);
    registrar.does(&["person", "patch", "001190000005", r#"{"nationalities": ["XXA"]}"#]);
    registrar.does(&["verify", "001190000005", "--nationality", "không quốc tịch"]);

    let twin = json!({
        "personal_id": "001190000006", "old_id_numbers": [PEOPLE[0][1]], "birth_date": "1990-05-17", "gender": "female",
        "birth_name": { "family": "Nguyễn", "middle": "Thị", "given": "Thúy" },
    });
    let (code, out, err) = run(registrar.arguments(&["person", "create", &twin.to_string()]));
    assert!(code == 0 && out.contains("please check: Another record has the same name"), "{out}{err}");
    sample.dev.interrupt();
}
