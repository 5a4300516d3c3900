//! Tests the CLI commands that read and change records. Each command is run once, as a clerk would use it. The commands are
//! spread over different nodes.

use dancu_harness::command::{dancu, ended, json, run};
use dancu_harness::dev::Dev;
use serde_json::{Value, json};

/// A clerk who runs commands against one node.
pub struct Clerk {
    /// The options that every command gets: the node's address, and those from [`Clerk::with`].
    options: Vec<String>,
}

impl Clerk {
    /// A clerk at a node.
    pub fn at(dev: &Dev, node: usize) -> Self {
        Self::at_address(&dev.address(node))
    }

    /// A clerk at the node with this client address.
    pub fn at_address(address: &str) -> Self {
        Self { options: vec!["-e".to_owned(), address.to_owned()] }
    }

    /// Adds options to every command, such as another agency's certificate and purpose.
    pub fn with<'a>(mut self, options: impl IntoIterator<Item = &'a str>) -> Self {
        self.options.extend(options.into_iter().map(str::to_owned));
        self
    }

    pub fn arguments<'a>(&'a self, arguments: &[&'a str]) -> Vec<&'a str> {
        arguments.iter().copied().chain(self.options.iter().map(String::as_str)).collect()
    }

    /// The JSON output of a command, which must have this exit code.
    pub fn ends(&self, code: i32, arguments: &[&str]) -> Value {
        json(&mut dancu(self.arguments(&[&["--json"], arguments].concat())), code)
    }

    pub fn does(&self, arguments: &[&str]) -> Value {
        self.ends(0, arguments)
    }

    /// The text output of a command, without alignment spaces. The response metadata goes to standard error, so that the output
    /// can be piped.
    pub fn shows(&self, code: i32, arguments: &[&str]) -> String {
        let (got, out, err) = run(self.arguments(arguments));
        assert_eq!(got, code, "{arguments:?}: {out}{err}");
        let metadata = if arguments.contains(&"vi") { "nhất quán" } else { "linearizable" };
        assert!(
            !out.contains(metadata) && (err.is_empty() || err.contains(metadata)),
            "{arguments:?}: {out}{err}"
        );
        out.lines().map(|line| line.split_whitespace().collect::<Vec<_>>().join(" ") + "\n").collect()
    }

    /// Asserts that a command fails and prints only the reason.
    pub fn fails(&self, code: i32, arguments: &[&str], why: &str) {
        let (got, out, err) = run(self.arguments(arguments));
        assert_eq!((got, out.as_str()), (code, ""), "{arguments:?}: {err}");
        assert!(err.contains(why), "{arguments:?}: {err}");
    }

    /// Adds a person; returns the uid.
    fn person(&self, given: &str, gender: &str, cmnd: &str) -> String {
        let person = json!({
            "birth_name": { "family": "Nguyễn", "middle": "Thị", "given": given }, "birth_date": "1990-05-17",
            "gender": gender, "old_id_numbers": [cmnd],
            "permanent_residence": { "unit_code": "24", "unit_edition": "v63", "detail": "Số 1" },
        });
        self.does(&["person", "create", &person.to_string()])["person_uid"].to_string()
    }
}

/// A cluster, and clerks at two of its nodes.
pub fn two_clerks() -> (tempfile::TempDir, Dev, Clerk, Clerk) {
    let folder = tempfile::tempdir().unwrap();
    let dev = Dev::start(&folder.path().join("data"));
    let [here, there] = [0, 3].map(|node| Clerk::at(&dev, node));
    (folder, dev, here, there)
}

#[test]
#[ignore = "slow"]
fn register_tools_for_ids_credentials_and_accounts() {
    let (_folder, dev, here, there) = two_clerks();
    let (minh, hoa) = (here.person("Minh", "male", "012345678"), here.person("Hoa", "female", "271450001"));

    // Personal ids.
    let made = here.does(&["uin", "generate", "--uid", &minh, "--place", "024"]);
    let first = made["new_personal_id"].as_str().unwrap();
    here.fails(1, &["uin", "generate", "--uid", &minh, "--place", "024"], "has a personal id");
    let checked = here.does(&["uin", "check", first, "--born", "1990", "--gender", "male", "--place", "024"]);
    assert_eq!((&checked["place_name"], &checked["birth_year"]), (&json!("Bắc Giang"), &json!(1990)));
    let shown = here.shows(1, &["uin", "check", first, "--gender", "female"]);
    assert!(
        shown.starts_with("NOT valid: digit 4") && shown.contains("024 Bắc Giang, male, born 1990"),
        "{shown}"
    );
    here.fails(2, &["uin", "check", first, "--place", "24"], "place_code");
    let made = here.does(&["uin", "reissue", "--uid", &minh, "--place", "024"]);
    let second = made["new_personal_id"].as_str().unwrap();
    let resolved = there.does(&["uin", "resolve", first]);
    assert_eq!((&resolved["status"], &resolved["chain"]), (&json!("superseded"), &json!([second])));
    assert_eq!(there.does(&["person", "get", "--id", first])["resolution"]["superseded_by"], second);
    let made = here.does(&["uin", "generate", "--uid", &hoa, "--place", "024"]);
    let third = made["new_personal_id"].as_str().unwrap();

    // Links to CMND numbers.
    assert!(there.shows(0, &["link", "012345678", second]).starts_with("linked: "));
    assert_eq!(there.ends(1, &["link", "012345678", third])["link"], "not_linked");
    there.fails(2, &["link", "1234", third], "9 digits");
    here.does(&["uin", "cancel", third]);
    here.fails(1, &["uin", "cancel", third], "cancelled before");
    assert!(there.shows(0, &["uin", "resolve", third]).starts_with(&format!("cancelled: person {hoa}")));

    // Credentials.
    let licence = r#"{"type": "driving_licence", "number": "240001", "credential_class": "A1", "issued_on": "2020-01-10"}"#;
    here.does(&["credential", "issue", "--uid", &minh, licence]);
    here.fails(1, &["credential", "issue", "--uid", &hoa, licence], "issued before");
    here.fails(2, &["credential", "issue", "--uid", &hoa, r#"{"type": "licence"}"#], "type: expected");
    let longer = licence.replace("A1", "B").replace("}", r#", "expires_on": "2030-01-09"}"#);
    here.does(&["credential", "update", &longer]);
    let verify = ["credential", "verify", "driving_licence=240001", "--on", "2026-06-15"];
    let shown = there.shows(0, &[&verify[..], &["--name", "nguyễn thị minh", "--born", "1990"]].concat());
    assert!(shown.starts_with("in force on 2026-06-15, class B, until 2030-01-09\n"), "{shown}");
    assert!(shown.contains("\nfull_name match canonical\nbirth_date match compared"), "{shown}");
    assert_eq!(there.ends(1, &[&verify[..], &["--name", "Nguyễn Thị Hoa"]].concat())["verdict"], "in_force");
    here.does(&["credential", "suspend", "driving_licence=240001", "--since", "2026-06-01"]);
    assert_eq!(there.ends(1, &verify)["verdict"], "suspended");
    here.does(&["credential", "unsuspend", "driving_licence=240001", "--since", "2026-06-10"]);
    there.ends(0, &verify);
    here.does(&["credential", "revoke", "driving_licence=240001"]);
    let shown = there.shows(0, &["credential", "list", "--credential", "driving_licence=240001"]);
    let row = "\ndriving_licence 240001 B 2020-01-10 2030-01-09 revoked 20";
    assert!(
        shown.starts_with("type number class issued expires status since") && shown.contains(row),
        "{shown}"
    );
    assert_eq!(there.ends(1, &["credential", "verify", "passport=C1"])["verdict"], "unknown");
    there.fails(2, &["credential", "verify", "licence=1"], "the types are");

    // Electronic identity accounts.
    here.does(&[
        "credential",
        "issue",
        "--uid",
        &minh,
        &json!({"type": "identity_card", "number": second}).to_string(),
    ]);
    here.does(&["eid", "level", "--uid", &minh, "2", "--on", "2026-06-15"]);
    assert!(there.shows(0, &["eid", "use", "--id", second]).starts_with("level 2, unlocked\n"));
    here.does(&["eid", "lock", "--uid", &minh, "--reason", "telephone lost"]);
    there.fails(1, &["eid", "use", "--id", second], "locked");
    assert_eq!(there.does(&["eid", "show", "--id", second])["eid_account"]["lock_reason"], "telephone lost");
    here.does(&["eid", "unlock", "--uid", &minh]);
    there.does(&["eid", "use", "--id", second]);
    there.fails(1, &["eid", "use", "--uid", &hoa], "no");
    there.fails(2, &["eid", "use", "--uid", "999"], "no such person");
    dev.interrupt();
}

/// Ids of the people in a search, page by page, with the match strengths of their names.
fn found(clerk: &Clerk, search: &[&str]) -> Vec<(String, String)> {
    let (mut found, mut page) = (Vec::new(), String::new());
    loop {
        let answer = clerk.does(&[search, &["--page", &page]].concat());
        for hit in answer["persons"].as_array().unwrap() {
            let strength = hit["name_strength"].as_str().unwrap().to_owned();
            found.push((hit["person"]["uid"].to_string(), strength));
        }
        page = answer["next_page"].as_str().unwrap().to_owned();
        if page.is_empty() {
            return found;
        }
    }
}

#[test]
#[ignore = "slow"]
fn register_tools_for_people_and_selected_fields() {
    let (_folder, dev, here, there) = two_clerks();
    let (hoa, double) =
        (here.person("Hòa", "female", "271450001"), here.person("Hoà", "female", "012345679"));
    here.person("Hoa", "female", "012345670");

    // Searches without diacritics, with a residence in the other edition of units, in pages.
    let search = [
        "person",
        "find",
        "--name",
        "NGUYEN THI HOA",
        "--born",
        "1990-05",
        "--unit",
        "24@v34",
        "--limit",
        "1",
    ];
    let all = found(&there, &search);
    assert_eq!(all.len(), 3, "{all:?}");
    assert!(all.iter().all(|(_, strength)| strength == "folded"), "{all:?}");
    let nobody = ["person", "find", "--name", "Nguyễn Thị Hoa", "--born", "1991"];
    assert!(there.shows(1, &nobody).starts_with("no people"));
    let shown = there.shows(0, &["person", "find", "--name", "Nguyễn Thị Hoà"]);
    assert!(shown.starts_with("strength uid personal id name born gender residence\n"), "{shown}");
    let row = format!("canonical {hoa} Nguyễn Thị Hòa 1990-05-17 female Bắc Giang (24@v63)\n");
    assert!(shown.contains(&row) && shown.contains(&format!("exact {double} ")), "{shown}");

    // Status, merging.
    here.does(&["person", "status", "--uid", &double, "inactive"]);
    here.fails(1, &["person", "patch", "--uid", &double, r#"{"religion": "00"}"#], "out of use");
    here.does(&["person", "status", "--uid", &double, "active"]);
    let patch = r#"{"religion": "00", "old_id_numbers": null}"#;
    here.does(&["person", "patch", "--uid", &double, patch, "--purpose", "no such CMND"]);
    let history = there.does(&["person", "history", "--uid", &double, "--limit", "1"]);
    assert_eq!(history["versions"][0]["purpose"], "no such CMND");
    assert_eq!(history["versions"][0]["person"]["old_id_numbers"], Value::Null);
    here.does(&["person", "merge", &format!("uid={hoa}"), &format!("uid={double}")]);
    let merged = there.does(&["person", "get", "--uid", &double]);
    assert_eq!(merged["person"]["uid"].to_string(), hoa);
    assert_eq!(merged["resolution"]["merged_from"].to_string(), double);

    // Records are printed as JSON by default.
    for shown in [
        there.shows(0, &["person", "get", "--uid", &double]),
        there.shows(0, &["attributes", "--uid", &double, "--fields", "gender"]),
    ] {
        let record: Value = serde_json::from_str(&shown).unwrap_or_else(|e| panic!("{e}: {shown}"));
        assert_eq!(record["gender"], "female");
    }

    // Selected fields of a record.
    let part = there.does(&["attributes", "--uid", &hoa, "--fields", "gender,birth_name"]);
    let fields: Vec<_> = part["person"].as_object().unwrap().keys().collect();
    assert_eq!(fields, ["birth_name", "gender", "record_revision", "uid"]);
    let part = there.does(&["attributes", "--uid", &hoa, "--procedure", "1.001612"]);
    let person = &part["person"];
    assert_eq!(
        (&person["old_id_numbers"], &person["place_of_origin"]),
        (&json!(["271450001"]), &Value::Null)
    );
    there.fails(1, &["attributes", "--uid", &hoa, "--procedure", "9.9"], "procedure");
    assert!(there.shows(0, &["procedures"]).contains("\n1.001612 registering a taxpayer"));
    for usage in [&["attributes", "--uid", "1"][..], &["attributes"], &["attributes", "--fields", "gender"]] {
        assert_eq!(run(usage).0, 2, "{usage:?}");
    }
    dev.interrupt();
}

#[test]
fn register_tools_for_events_and_households() {
    let (folder, dev, here, there) = two_clerks();
    let (minh, hoa) = (here.person("Minh", "male", "012345678"), here.person("Hoa", "female", "271450001"));
    let uid = |person: &str| json!({ "person_uid": person.parse::<u64>().unwrap() });

    // From an argument and from a file.
    let couple = json!({ "one": uid(&minh), "other": { "old_id_number": "271450001" }, "on": "2026-06-15" });
    let marriage = json!({ "marriage": couple, "source": { "document": "KH 1/2026" } }).to_string();
    let married = here.does(&["event", &marriage]);
    assert_eq!(married["others"][0].to_string(), hoa);
    let second =
        json!({ "marriage": { "one": uid(&minh), "unregistered": { "name": "Mai" }, "on": "2026-06-16" } });
    here.fails(1, &["event", &second.to_string()], "has a spouse");
    here.fails(2, &["event", r#"{"marriage": {"on": "15/06/2026"}}"#], "marriage.on: expected a date");
    here.fails(2, &["event", "{}"], "name one event");
    let file = folder.path().join("move.json");
    let home = json!({ "unit_code": "24", "unit_edition": "v63", "detail": "Số 2" });
    let mover = |person: &str, role: &str| json!({ "person": uid(person), "household_role": role });
    let r#move = json!({
        "movers": [mover(&minh, "head"), mover(&hoa, "spouse")],
        "to": home, "kind": "permanent", "residence_file_no": "HS001",
    });
    std::fs::write(&file, json!({ "move": r#move }).to_string()).unwrap();
    here.does(&["event", &format!("@{}", file.display())]);
    let birth = json!({ "birth": {
        "child": {
            "birth_name": { "family": "Nguyễn", "given": "An" }, "birth_date": "2026-06-20", "gender": "male",
        },
        "new_personal_id": { "place_code": "024" }, "mother": uid(&hoa), "father": uid(&minh),
    } });
    let born = here.does(&["event", &birth.to_string()]);
    let id = born["new_personal_id"].as_str().unwrap();
    let child = there.does(&["person", "get", "--id", id]);
    assert_eq!(child["person"]["relations"].as_array().unwrap().len(), 2);

    let shown = there.shows(0, &["household", "show", "--uid", &hoa]);
    assert!(shown.starts_with("household HS001\nuid role name personal id CMND\n"), "{shown}");
    let rows = format!("\n{minh} head Nguyễn Thị Minh 012345678\n{hoa} spouse Nguyễn Thị Hoa 271450001\n");
    assert!(shown.contains(&rows), "{shown}");
    assert_eq!(there.shows(0, &["household", "show", "--id", id]), shown, "a newborn joins the parents");
    let alone = here.person("Nam", "male", "012345670");
    assert!(there.shows(0, &["household", "show", "--uid", &alone]).starts_with("belongs to no household\n"));
    let one = format!("uid={minh}");
    let verify = ["household", "verify", &one, "271450001", "--role", "head", "--other-role"];
    assert_eq!(there.does(&[&verify[..], &["spouse"]].concat())["all_match"], true);
    let shown = there.shows(1, &[&verify[..], &["child"]].concat());
    assert!(
        shown.contains("same household match\nrole match\nother role no_match\nNOT all match"),
        "{shown}"
    );
    there.fails(2, &["household", "verify", &one, "uid=999"], "no such person");
    dev.interrupt();
}

#[test]
fn register_tools_tell_no_residence_from_an_unknown_one_and_preview_no_past() {
    let (_folder, dev, here, there) = two_clerks();
    let [left, unknown] = [("Hoa", "271450001"), ("Mai", "271450002")]
        .map(|(name, cmnd)| format!("uid={}", here.person(name, "female", cmnd)));
    here.does(&["event", "deregister", "--id", &left, "--on", "2020", "--reason", "a", "--decision", "b"]);
    here.does(&["person", "patch", "--id", &unknown, r#"{"permanent_residence": null}"#]);
    for (person, verdict) in [(&left, "no_match"), (&unknown, "not_available")] {
        let shown = there.shows(1, &["verify", "--id", person, "--residence", "00070@v34"]);
        assert!(shown.contains(verdict), "{shown}");
    }
    let check = ["event", "move", "--id", &left, "--to", "00070@v34", "--since", "2010", "--check"];
    let (code, shown, err) = run(here.arguments(&check));
    assert!(code == 0 && shown.contains("would accept"), "{shown}{err}");
    assert!(!shown.contains("Hoa"), "an empty preview would look like no change: {shown}");
    dev.interrupt();
}

#[test]
#[ignore = "slow"]
fn register_tools_take_events_as_clerks_write_them() {
    let (_folder, dev, here, there) = two_clerks();
    let (minh, hoa) = (here.person("Minh", "male", "012345678"), here.person("Hoa", "female", "271450001"));
    let (one, other) = (format!("uid={minh}"), format!("uid={hoa}"));
    here.does(&["event", "marriage", &one, "271450001", "--on", "15/06/2026", "--document", "KH 1/2026"]);
    let home = "Số 5, phường Hoàn Kiếm, Hà Nội";
    for person in [&one, &other] {
        here.does(&["person", "patch", "--id", person, r#"{"permanent_residence_since": "2010"}"#]);
    }
    here.does(&["event", "move", "--id", &one, "--id", &other, "--to", home, "--since", "16/06/2026"]);
    let nowhere = "phường Hoàn Kiếmm, Hà Nội";
    here.fails(2, &["event", "move", "--id", &one, "--to", nowhere], "no commune has this name");
    let shown = there.shows(0, &["person", "history", "--id", &one]);
    let moved =
        "move: permanent residence: Số 1, Bắc Giang (as before July 2025) → Số 5, Phường Hoàn Kiếm, Hà Nội";
    assert!(
        shown.contains(moved) && shown.contains("marriage: ") && shown.contains("source: KH 1/2026"),
        "{shown}"
    );

    let birth = ["event", "birth", "--name", "Nguyễn An", "--born", "20/06/2026", "--gender", "nam"];
    let born =
        here.does(&[&birth[..], &["--mother", &other, "--father", &one, "--place", "Hà Nội"]].concat());
    assert!(born["new_personal_id"].as_str().unwrap().starts_with("001226"));
    here.does(&["event", "correct", "--id", &one, "--name", "Nguyễn Văn Minh"]);
    here.does(&["event", "death", "--id", &one, "--on", "2026-06-30"]);
    let vietnamese = there.shows(0, &["person", "history", "--id", &one, "--limit", "1", "--lang", "vi"]);
    assert!(vietnamese.contains("khai tử") && vietnamese.contains("phiên bản"), "{vietnamese}");

    // A widowhood and a divorce change the record in the same way, but read differently.
    let second = format!("uid={}", here.person("Nam", "male", "012345670"));
    here.does(&["event", "marriage", &second, &other, "--on", "15/09/2026"]);
    here.does(&["event", "divorce", &second, &other, "--on", "15/10/2026"]);
    here.does(&["event", "death", "--id", &second, "--on", "2026-11-01"]);
    let shown = there.shows(0, &["person", "history", "--id", &other]);
    let places = ["divorce: ", "death of the spouse: "].map(|event| shown.find(event));
    assert!(places[0].is_some() && places.is_sorted(), "{shown}");
    dev.interrupt();
}

#[test]
fn register_tools_report_a_cmnd_number_that_was_issued_twice() {
    let (_folder, dev, here, there) = two_clerks();
    let [mai, _nga] = ["Mai", "Nga"].map(|given| here.person(given, "female", "271450009"));
    let made = here.does(&["uin", "generate", "--uid", &mai, "--place", "024"]);
    let id = made["new_personal_id"].as_str().unwrap();
    assert_eq!(there.ends(1, &["link", "271450009", id])["link"], "ambiguous");
    there.fails(2, &["verify", "--old-id", "271450009", "--given", "Mai"], "several people");
    dev.interrupt();
}

#[test]
#[ignore = "slow"]
fn register_tools_report_plausibility_warnings() {
    let (_folder, dev, here, there) = two_clerks();
    let named = |family: &str, middle: &str, given: &str| json!({ "family": family, "middle": middle, "given": given });
    let person = |id: &str, born: &str, gender: &str, name: Value| {
        let person = json!({ "personal_id": id, "birth_date": born, "gender": gender, "birth_name": name });
        here.does(&["person", "create", &person.to_string()])["person_uid"].to_string()
    };

    // One digit of the second number is wrong: he was born in 1991, she in 1955.
    person("079091001777", "1991-03-03", "male", named("Phan", "Đình", "Tùng"));
    let she = person("001155001778", "1955-03-03", "female", named("Hồ", "Thị", "Kỷ"));
    let merge = ["person", "merge", "079091001777", "001155001778"];
    here.fails(1, &merge, "--confirm birth_date,gender,name");
    here.fails(1, &[&merge[..], &["--confirm", "birth_date,name"]].concat(), "--confirm gender)");
    let whose = || there.does(&["person", "get", "--id", "001155001778"])["person"]["uid"].to_string();
    assert_eq!(whose(), she);

    // A confirmed merge can be annulled, which restores both people.
    here.does(&[&merge[..], &["--confirm", "birth_date,gender,name"]].concat());
    assert_ne!(whose(), she);
    let annul = |reason: &str| {
        let grounds = json!({ "reason": reason, "legal_basis": "QĐ 12/2026/QĐ-UBND" });
        let duplicate = json!({ "personal_id": "001155001778" });
        json!({ "annul_merge": { "duplicate": duplicate, "grounds": grounds } }).to_string()
    };
    here.fails(2, &["event", &annul("")], "annul_merge.grounds.reason");
    here.does(&["event", &annul("a wrong digit")]);
    assert_eq!(whose(), she);
    let history = there.does(&["person", "history", "--uid", &she, "--limit", "1"]);
    assert_eq!(history["versions"][0]["annuls"]["reason"], "a wrong digit");

    // Two officers send the same birth.
    person("001190601001", "1990-05-17", "female", named("Lê", "Thị", "Mẹ"));
    let birth = |mother: &str, name: Value, born: &str| {
        let child = json!({ "birth_name": name, "birth_date": born, "gender": "male" });
        let made = json!({ "place_code": "001" });
        let mother = json!({ "personal_id": mother });
        json!({ "birth": { "child": child, "new_personal_id": made, "mother": mother } }).to_string()
    };
    let anh = birth("001190601001", named("Trần", "Văn", "Anh"), "2026-01-31");
    let child = here.does(&["event", "--officer", "one", &anh])["person_uid"].to_string();
    let again = ["event", "--officer", "two", &anh];
    there.fails(1, &again, &format!("The existing record is person {child}"));
    here.does(&["event", &birth("001190601001", named("Trần", "Văn", "Em"), "2026-01-31")]);
    let twin = there.does(&[&again[..], &["--confirm", "recorded_already"]].concat());
    assert_ne!(twin["person_uid"].to_string(), child);

    // A mother aged three.
    person("001320601004", "2020", "female", named("Lê", "Thị", "Con"));
    let early = birth("001320601004", named("Lê", "", "Bé"), "2023-06-01");
    here.fails(1, &["event", &early], "--confirm parent_age");
    here.fails(2, &["event", "--confirm", "everything", &early], "parent_age");

    // A form without a personal id that is sent twice.
    let form = json!({ "birth_date": "1970-01-01", "gender": "male", "birth_name": named("Lê", "", "Một") });
    let form = ["person", "create", &form.to_string()];
    here.does(&form);
    there.fails(1, &form, "--confirm recorded_already");
    dev.interrupt();
}

/// The output of a command that runs in a pseudo-terminal, which script(1) provides.
fn on_terminal(clerk: &Clerk, arguments: &[&str]) -> String {
    let inner = dancu(clerk.arguments(arguments));
    let words = std::iter::once(inner.get_program()).chain(inner.get_args());
    let line = shlex::try_join(words.map(|word| word.to_str().unwrap())).unwrap();
    let mut script = std::process::Command::new("script");
    for (name, value) in inner.get_envs() {
        match value {
            Some(value) => script.env(name, value),
            None => script.env_remove(name),
        };
    }
    let line = format!("stty cols 120 rows 50; {line}");
    let (code, out, err) =
        ended(script.env("SHELL", "/bin/sh").args(["-qec", &line, "/dev/null"]).output().unwrap());
    assert_eq!(code, 0, "{out}{err}");
    out.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn register_tools_take_a_person_as_an_argument_and_show_the_record() {
    let (_folder, _dev, here, there) = two_clerks();
    let uid = here.person("Thúy", "female", "271450001");
    let piped = here.shows(0, &["person", "get", "271450001"]);
    assert_eq!(piped, here.shows(0, &["person", "get", "--uid", &uid]));
    let whole = there.does(&["person", "get", &format!("uid={uid}")]);
    assert_eq!(serde_json::from_str::<Value>(&piped).unwrap(), whole["person"]);

    let record = on_terminal(&here, &["person", "get", "271450001"]);
    assert!(record.contains("birth name Nguyễn Thị Thúy") && !record.contains('{'), "{record}");
    let record = on_terminal(&here, &["person", "get", "271450001", "--lang", "vi"]);
    assert!(record.contains("ngày sinh 17/05/1990"), "{record}");
    let record = on_terminal(&here, &["person", "get", "271450001", "--json"]);
    assert_eq!(serde_json::from_str::<Value>(&record).unwrap()["person"], whole["person"]);

    there.does(&["verify", "271450001", "--born", "17/05/1990"]);
    there.ends(1, &["verify", "271450001", "--born", "18/05/1990"]);
    here.does(&["event", "contact", "271450001", "--phone", "0901234567"]);
    here.does(&["person", "patch", "271450001", r#"{"other_names": ["Na"]}"#]);
    let person = &there.does(&["person", "get", "271450001"])["person"];
    assert_eq!((&person["phone_numbers"], &person["other_names"]), (&json!(["0901234567"]), &json!(["Na"])));
}
