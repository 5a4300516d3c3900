//! Uses the CLI to reproduce the mistakes that registry clerks typically make, with several variants of each mistake. Afterwards,
//! no record may contradict another.

use dancu_harness::command::run;
use serde_json::{Value, json};

use crate::register_tools::{Clerk, two_clerks};

const HOME: &str = "Số 9, phường Hoàn Kiếm, Hà Nội";

impl Clerk {
    /// Adds a person with this personal id, which determines the gender and birth year. The name must have three words.
    fn adds(&self, id: &str, name: &str) {
        let mut words = name.split(' ');
        let name = ["family", "middle", "given"].map(|part| (part.to_owned(), json!(words.next())));
        let gender = if id.as_bytes()[3] == b'0' { "male" } else { "female" };
        let born = format!("19{}-05-17", &id[4..6]);
        let name = Value::Object(name.into_iter().collect());
        let person = json!({ "personal_id": id, "birth_name": name, "birth_date": born, "gender": gender });
        self.does(&["person", "create", &person.to_string()]);
    }

    fn event(&self, arguments: &[&str]) -> Value {
        self.does(&[&["event"], arguments].concat())
    }

    fn refuses(&self, arguments: &[&str], why: &str) {
        self.fails(1, &[&["event"], arguments].concat(), why);
    }

    fn record(&self, id: &str) -> Value {
        self.does(&["person", "get", "--id", id])["person"].clone()
    }
}

fn is_consistent(clerk: &Clerk) {
    let checked = clerk.does(&["stats", "--check"]);
    let findings = checked["findings"].as_array().unwrap();
    assert!(findings.iter().all(|finding| finding["certain"] == false), "{checked}");
}

/// Records from other systems may contradict each other. Here, he is married to her, but she is single.
fn contradiction_is_found(clerk: &Clerk) {
    let spouse = json!([{ "kind": "spouse", "name": "Lê Thị Hai", "personal_id": "001190240592" }]);
    for (id, gender, status, relations) in
        [("001090240591", "male", "married", spouse), ("001190240592", "female", "never_married", json!([]))]
    {
        let name = json!({ "family": "Lê", "given": "Hai" });
        let person = json!({
            "personal_id": id, "birth_name": name, "birth_date": "1990", "gender": gender, "marital_status": status,
            "relations": relations,
        });
        clerk.does(&["person", "create", &person.to_string()]);
    }
    let found = clerk.ends(1, &["stats", "--check"])["findings"][0].clone();
    assert_eq!((&found["rule"], &found["certain"]), (&json!("spouses"), &json!(true)));
    let (code, shown, _) = run(clerk.arguments(&["stats", "--check"]));
    assert!(
        code == 1 && shown.contains("contradiction") && shown.contains("has a spouse whose record"),
        "{shown}"
    );
}

#[test]
#[ignore = "slow"]
fn register_desk_births_and_documents() {
    let (_folder, dev, here, there) = two_clerks();
    let born = |mother: &'static str, name: &'static str, day: &'static str| {
        ["birth", "--name", name, "--born", day, "--gender", "nam", "--mother", mother, "--place", "001"]
    };
    for (mother, first, others) in [
        ("001195240561", "10/01/2026", [("15/01/2026", true), ("15/04/2026", true), ("11/01/2026", false)]),
        ("001190240562", "01/02/2020", [("01/08/2019", true), ("10/10/2020", true), ("01/02/2022", false)]),
        ("001188240563", "2015", [("06/2015", false), ("01/05/2017", false), ("01/11/2017", true)]),
    ] {
        here.adds(mother, "Ngô Thị Mẫu");
        here.event(&born(mother, "Lê Văn Anh", first));
        for (name, (day, is_doubt)) in ["Lê Văn Út", "Lê Văn Em", "Lê Văn Ba"].into_iter().zip(others)
        {
            if is_doubt {
                here.refuses(&born(mother, name, day), "--confirm birth_interval");
            } else {
                here.event(&born(mother, name, day));
            }
        }
        // The wrong year was typed.
        there.refuses(&born(mother, "Lê Văn Anh", "10/01/2012"), "recorded already");
    }
    let paper = |kind: &str, number: &str, day: &str| {
        json!({ "type": kind, "number": number, "issued_on": day }).to_string()
    };
    for (kind, number, day, rule) in [
        ("passport", "C2400001", "1970-01-01", "must not be before the birth"),
        ("driving_licence", "240001", "1988-05-16", "must not be before the birth"),
        ("tax_code", "8240001", "2390-01-01", "must not lie in the future"),
    ] {
        let paper = paper(kind, number, day);
        here.fails(2, &["credential", "issue", "--id", "001195240561", &paper], rule);
    }
    is_consistent(&there);
    dev.interrupt();
}

#[test]
#[ignore = "slow"]
fn register_desk_marriages_and_deaths() {
    let (_folder, dev, here, there) = two_clerks();
    // An old marriage is recorded after the death of one spouse, of the other, or of both.
    for (at, dead) in
        [&["001055240511"][..], &["001158240512"], &["001055240511", "001158240512"]].into_iter().enumerate()
    {
        let of_couple = |id: &str| format!("{}{at}", &id[..11]);
        let (man, woman) = (of_couple("001055240511"), of_couple("001158240512"));
        here.adds(&man, "Lê Văn Ông");
        here.adds(&woman, "Vũ Thị Bà");
        for id in dead {
            here.event(&["death", "--id", &of_couple(id), "--on", "05/06/2026"]);
        }
        here.event(&["marriage", &man, &woman, "--on", "10/10/1985"]);
        let by_name = ["marriage", &woman, "--unregistered", "Lê Văn Ông", "--on", "10/10/1985"];
        if dead == ["001055240511"] {
            here.refuses(&by_name, "another marriage of this person was in force");
        }
        for id in [&man, &woman] {
            let record = there.record(id);
            let is_dead = dead.iter().any(|dead| of_couple(dead) == *id);
            assert_eq!(
                record["marital_status"],
                if is_dead { "married" } else { "divorced_or_widowed" },
                "{at}"
            );
            assert_eq!(record["relations"][0]["kind"], "spouse_until_death", "{at}");
        }
    }
    // The date of a death was mistyped. The error explains how to correct it, and that procedure works.
    let (sai, on) = ("001070240801", |day: &'static str| ["death", "--id", "001070240801", "--on", day]);
    here.adds(sai, "Đỗ Văn Sai");
    here.event(&on("05/06/2026"));
    here.refuses(&on("04/06/2026"), "patch physical_status");
    let right = r#"{"physical_status": {"kind": "deceased", "since": "2026-06-04"}}"#;
    here.does(&["person", "patch", "--id", sai, right]);
    assert_eq!(here.event(&on("04/06/2026"))["changed"], false);
    is_consistent(&there);
    dev.interrupt();
}

#[test]
#[ignore = "slow"]
fn register_desk_moves_and_households() {
    let (_folder, dev, here, there) = two_clerks();
    let elsewhere = "Số 1, phường Sài Gòn, TP Hồ Chí Minh";
    // The head dies, moves out, or moves out to found a new household, and another person becomes head.
    for (at, is_stranger) in [(1, false), (2, false), (3, true)] {
        let [father, mother, son, lodger] =
            ["0010602405", "0011622405", "0010902405", "0010802405"].map(|id| format!("{id}{at}0"));
        let file = format!("HK24050{at}");
        here.adds(&father, "Bùi Văn Cả");
        here.adds(&mother, "Mai Thị Hai");
        here.adds(&son, "Bùi Văn Ba");
        here.adds(&lodger, "Đỗ Văn Lạ");
        here.event(&["marriage", &father, &mother, "--on", "01/01/1985"]);
        let all =
            ["move", "--id", &father, "--id", &mother, "--id", &son, "--to", HOME, "--household", &file];
        let roles = ["--role", "chủ hộ", "--role", "vợ", "--role", "con"];
        here.event(&[&all[..], &roles, &["--since", "01/01/2020"]].concat());
        let left = match at {
            1 => here.event(&["death", "--id", &father, "--on", "20/06/2026"]),
            2 => here.event(&["move", "--id", &father, "--to", elsewhere]),
            _ => here.event(&[
                "move",
                "--id",
                &father,
                "--to",
                elsewhere,
                "--household",
                "HK9",
                "--role",
                "chủ hộ",
            ]),
        };
        assert_eq!(left["unusual"], json!(["head_leaves"]));
        let head = if is_stranger { &lodger } else { &son };
        here.event(&["move", "--id", head, "--to", HOME, "--household", &file, "--role", "chủ hộ"]);
        there.shows(1, &["verify", "--id", &mother, "--household-role", "spouse"]);
        assert_eq!(there.record(&mother)["household_role"], Value::Null, "{at}: not the wife of this head");
    }
    // Extend a stay and correct its first day. Then add another stay at the same address, and one elsewhere.
    here.adds("001090240575", "Lý Văn Tạm");
    let stays = |to: &str, since: &str, until: &str| {
        let who = ["move", "--id", "001090240575", "--kind", "temporary"];
        here.event(&[&who[..], &["--to", to, "--since", since, "--until", until]].concat())
    };
    stays(elsewhere, "17/12/2026", "30/06/2027");
    stays(elsewhere, "17/12/2026", "31/12/2027");
    stays(elsewhere, "12/12/2026", "31/12/2027");
    let held = |at: usize| there.record("001090240575")["temporary_residences"][at].clone();
    assert_eq!((&held(0)["since"], &held(0)["until"]), (&json!("2026-12-12"), &json!("2027-12-31")));
    assert_eq!(held(1), Value::Null, "one entry");
    stays(elsewhere, "01/01/2019", "31/12/2019");
    stays(HOME, "20/12/2026", "31/12/2027");
    assert_eq!(held(1)["until"], "2026-12-19", "the next stay ends it");
    assert_eq!((held(2).is_null(), held(3)), (false, Value::Null));
    is_consistent(&there);
    contradiction_is_found(&here);
    dev.interrupt();
}

/// Results, rejections and their remedies are all translated.
#[test]
#[ignore = "slow"]
fn register_desk_speaks_vietnamese() {
    let (folder, dev, here, _there) = two_clerks();
    here.adds("001060240701", "Lê Văn Một");
    here.adds("001162240702", "Vũ Thị Hai");
    let file = folder.path().join("dan-cu.csv");
    let row = "001190240711,Lê Thị Một,31/02/1990,Nữ";
    std::fs::write(&file, format!("Số định danh,Họ và tên,Ngày sinh,Giới tính\n{row}\n")).unwrap();
    let divorce = r#"{"divorce": {"one": {"personal_id": "001060240701"}, "on": "2026-07-31"}}"#;
    let temporary = ["event", "move", "--id", "001060240701", "--kind", "temporary", "--to", HOME];
    for (code, arguments, words) in [
        (1, &["person", "merge", "001060240701", "001162240702"][..], "Nothing differ names"),
        (1, &["event", divorce], "married rejected"),
        (3, &["person", "get", "-e", "127.0.0.1:1", "--uid", "1"], "nothing listens there answer"),
        (1, &["import", "--check", file.to_str().unwrap()], "month such people sent rejected"),
        (0, &temporary, "written please check residence"),
    ] {
        let arguments = [arguments, &["--lang", "vi"]].concat();
        let is_elsewhere = arguments.contains(&"-e");
        let (got, out, err) = run(if is_elsewhere { arguments.clone() } else { here.arguments(&arguments) });
        let said = out + &err;
        assert_eq!(got, code, "{said}");
        let english = |word: &&str| said.split(|c: char| !c.is_alphabetic()).any(|it| it == *word);
        assert_eq!(words.split(' ').find(english), None, "{arguments:?}: {said}");
    }
    dev.interrupt();
}
