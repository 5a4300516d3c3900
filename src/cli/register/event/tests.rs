//! Tests that command-line options and console forms produce the same events, and that both report invalid input.

use clap::{CommandFactory, Parser};
use dancu_domain::event_kind::EventKind;
use dancu_domain::policy::needs_of;
use dancu_forms::{Change, Form};
use dancu_proto::registry::event::Event as Life;
use dancu_proto::registry::write::Write;
use dancu_proto::registry::{Event, Gender, HouseholdRole};
use dancu_ui::json;
use dancu_ui::language::spelling::english;
use dancu_ui::language::{Language, within};

use super::examples;
use super::options::Options as Kind;

#[derive(Parser)]
struct Line {
    #[command(subcommand)]
    kind: Kind,
}

fn write(words: &[&str]) -> Result<Write, String> {
    let line = Line::try_parse_from([&["event"], words].concat()).map_err(|e| e.to_string())?;
    let (_, change) = line.kind.change().map_err(|e| e.to_string())?;
    let write = change.checked().map_err(|e| e.to_string())?.write();
    dancu_domain::validate::write(&write).map_err(|e| format!("{}: {}", e.field, e.detail))?;
    write.write.ok_or_else(|| "nothing".to_owned())
}

fn event(words: &[&str]) -> Result<Life, String> {
    match write(words)? {
        Write::Event(event) => event.event.ok_or_else(|| "no event".to_owned()),
        _ => Err("another write".to_owned()),
    }
}

#[test]
fn options_produce_the_same_events_as_json() {
    let id = "001190000001";
    let born = event(&[
        "birth",
        "--name",
        "Nguyễn Văn An",
        "--born",
        "31/01/2026",
        "--gender",
        "nam",
        "--mother",
        id,
        "--place",
        "Hà Nội",
        "--home",
        "Số 1, phường Hoàn Kiếm, Hà Nội",
        "--document",
        "GKS 1/2026",
        "--ethnicity",
        "Ê-đê",
        "--nationality",
        "Việt Nam",
        "--birthplace",
        "Bệnh viện Phụ sản, phường Ngọc Hà, Hà Nội",
        "--origin",
        "Bắc Ninh",
    ]);
    let Ok(Life::Birth(birth)) = born else { panic!("{:?}", born.err()) };
    let child = birth.child.unwrap();
    assert_eq!((child.ethnicity.len(), child.nationalities.as_slice()), (2, &["VN".to_owned()][..]));
    assert_eq!(child.birth_place.as_ref().unwrap().detail, "Bệnh viện Phụ sản");
    assert_eq!(child.place_of_origin.as_ref().unwrap().unit_code, "24");
    assert_eq!((child.gender(), child.birth_date.unwrap().day), (Gender::Male, 31));
    assert_eq!(child.permanent_residence.unwrap().unit_code, "00070");
    assert_eq!(birth.new_personal_id.unwrap().place_code, "001");
    assert!(birth.mother.is_some() && birth.father.is_none());

    let moved = event(&[
        "move",
        "--id",
        id,
        "--id",
        "uid=7",
        "--to",
        "00070@v34",
        "--household",
        "HS001",
        "--role",
        "chủ hộ",
        "--role",
        "con",
    ]);
    let Ok(Life::Move(moved)) = moved else { panic!("{:?}", moved.err()) };
    let roles: Vec<_> = moved.movers.iter().map(|mover| mover.household_role).collect();
    assert_eq!(roles, [HouseholdRole::Head, HouseholdRole::Child].map(i32::from));

    assert!(matches!(event(&["death", "--id", id]), Ok(Life::Death(death)) if death.on.is_some()));
    assert!(matches!(event(&["marriage", id, "uid=7"]), Ok(Life::Marriage(_))));
    assert!(matches!(event(&["marriage", id, "--unregistered", "Lê Mai"]), Ok(Life::Marriage(_))));
    let corrected = event(&["correct", "--id", id, "--gender", "nữ", "--place", "024"]);
    assert!(matches!(corrected, Ok(Life::Correction(correction)) if correction.gender() == Gender::Female));
}

#[test]
fn everything_that_a_ward_records_has_options() {
    let id = "001.190.000.001";
    let grounds = ["--reason", "another person", "--decision", "12/2026/QĐ-UBND"];
    let annul = |words: &[&str]| event(&[words, &grounds].concat());
    assert!(
        matches!(event(&["divorce", id, "uid=7", "--on", "31/01/2026"]), Ok(Life::Divorce(it)) if it.other.is_some())
    );
    assert!(matches!(event(&["adoption", "--child", id, "--father", "uid=7"]), Ok(Life::Adoption(_))));
    let alive = annul(&["annul-death", "--id", id, "--role", "con"]);
    assert!(
        matches!(alive, Ok(Life::AnnulDeath(it)) if it.household.is_some_and(|home| home.role() == HouseholdRole::Child))
    );
    assert!(matches!(annul(&["annul-marriage", id]), Ok(Life::AnnulMarriage(_))));
    assert!(matches!(
        annul(&["annul-merge", "--duplicate", "uid=7", "--stays-out"]),
        Ok(Life::AnnulMerge(_))
    ));
    assert!(
        matches!(annul(&["revive-number", "--number", id]), Ok(Life::RevivePersonalId(it)) if it.personal_id.len() == 12)
    );

    assert!(matches!(write(&["merge", "--keep", id, "--duplicate", "271.450.001"]), Ok(Write::Merge(_))));
    assert!(matches!(
        write(&["number", "--id", "uid=7", "--place", "Hà Nội"]),
        Ok(Write::AssignPersonalId(_))
    ));
    let contact = write(&["contact", "--id", id, "--phone", "090.123.4567, 024 3825 1234"]);
    let Ok(Write::Patch(patch)) = contact else { panic!("{:?}", contact.err()) };
    assert_eq!(patch.update_mask.unwrap().paths, ["phone_numbers"]);
    assert_eq!(patch.person.unwrap().phone_numbers, ["0901234567", "02438251234"]);
    let cleared = write(&["contact", "--id", id, "--phone", "", "--email", "lan@example.vn"]);
    assert!(
        matches!(cleared, Ok(Write::Patch(patch)) if patch.person.clone().unwrap().phone_numbers.is_empty())
    );
}

#[test]
fn either_spouse_may_be_unregistered() {
    for words in [&["marriage", "uid=1", "uid=2"][..], &["marriage", "uid=1", "--unregistered", "john SMITH"]]
    {
        assert!(matches!(event(words), Ok(Life::Marriage(_))), "{words:?}");
    }
    let form = Form::of("marriage").unwrap();
    let read = |given: &[(&str, &str)]| form.read(&entries(&[&[("on", "31/01/2026")][..], given].concat()));
    let Ok(Change::Event(event)) = read(&[("other", "uid=2"), ("unregistered", "john SMITH")]) else {
        panic!("refused")
    };
    let Some(Life::Marriage(marriage)) = event.event else { panic!("no marriage") };
    assert_eq!(marriage.unregistered.unwrap().name, "John Smith");
    for wrong in
        [&[("unregistered", "Mai")][..], &[("one", "uid=1"), ("other", "uid=2"), ("unregistered", "Mai")]]
    {
        let mistakes = read(wrong).unwrap_err();
        assert_eq!((mistakes[0].field.as_str(), mistakes.len()), ("unregistered", 1), "{mistakes:?}");
    }
}

#[test]
fn birth_without_a_personal_id_has_a_warning() {
    let birth = |place: &[&str]| {
        let words =
            [&["event", "birth", "--name", "An", "--born", "2026", "--gender", "nam"][..], place].concat();
        Line::try_parse_from(words).unwrap().kind.change().ok().unwrap().1
    };
    assert!(birth(&[]).warning().is_some() && birth(&["--place", "001"]).warning().is_none());
}

#[test]
fn incomplete_events_are_refused_with_what_is_missing() {
    for (words, named) in [
        (&["death"][..], "--id"),
        (&["marriage", "uid=1"], "OTHER"),
        (&["correct", "--id", "uid=1"], "--name"),
        (&["move", "--id", "uid=1", "--to", "nowhere"], "no commune has this name"),
        (
            &[
                "move",
                "--id",
                "uid=1",
                "--to",
                "24@v34",
                "--role",
                "con",
                "--role",
                "con",
                "--household",
                "H1",
            ],
            "--role",
        ),
        (&["birth", "--name", "An", "--born", "31/02/2026x", "--gender", "nam"], "--born"),
        (&["death", "--id", "uid=1", "--on", "gestern"], "--on"),
    ] {
        let refused = event(words).err().unwrap_or_default();
        assert!(refused.contains(named), "{words:?}: {refused}");
    }
}

/// A sample value for each option.
const SAMPLES: [(&str, &str); 36] = [
    ("new-number", "3"),
    ("year", "2026"),
    ("name", "Nguyễn Văn An"),
    ("born", "31/01/2026"),
    ("gender", "male"),
    ("mother", "001190000001"),
    ("father", "uid=7"),
    ("home", "Số 1, phường Hoàn Kiếm, Hà Nội"),
    ("place", "Hà Nội"),
    ("document", "GKS 1/2026"),
    ("id", "001190000002"),
    ("on", "01/02/2026"),
    ("missing", "true"),
    ("one", "001190000003"),
    ("other", "271450001"),
    ("unregistered", "Lê Mai"),
    ("to", "phường Hoàn Kiếm, Hà Nội"),
    ("kind", "temporary"),
    ("household", "HS001"),
    ("role", "spouse"),
    ("since", "01/03/2026"),
    ("until", "01/04/2026"),
    ("birthplace", "phường Ngọc Hà, Hà Nội"),
    ("ethnicity", "Kinh"),
    ("nationality", "Việt Nam"),
    ("origin", "Bắc Ninh"),
    ("child", "uid=9"),
    ("phone", "0901234567"),
    ("email", "lan@example.vn"),
    ("keep", "uid=1"),
    ("duplicate", "uid=2"),
    ("reason", "another person"),
    ("decision", "12/2026/QĐ-UBND"),
    ("stays-out", "true"),
    ("number", "001190000001"),
    ("replace", "true"),
];

/// Sets of options to omit in turn, because some options of a form are mutually exclusive.
const EXCLUSIONS: [&[&str]; 4] =
    [&["unregistered", "stays-out"], &["other", "stays-out"], &["unregistered", "role"], &["other", "role"]];

/// Options that have no form field, because the console sets them itself.
const SET_BY_CONSOLE: [&str; 20] = [
    "server_name",
    "check",
    "propose",
    "corrects",
    "evidence",
    "request_id",
    "confirm",
    "seen",
    "endpoints",
    "timeout",
    "agency",
    "officer",
    "purpose",
    "basis",
    "in_procedure",
    "case",
    "consent",
    "tls",
    "operator_tls",
    "auditor_tls",
];

fn entries(pairs: &[(&str, &str)]) -> Vec<(String, String)> {
    pairs.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect()
}

#[test]
fn forms_have_every_option_and_make_the_events_of_the_command_line() {
    let forms = Form::all();
    assert_eq!(forms.len(), Line::command().get_subcommands().count());
    for form in forms {
        let command = Line::command().find_subcommand(&form.kind).unwrap().clone();
        for option in command.get_arguments().map(|arg| arg.get_id().as_str()) {
            let is_there = form.field(&option.replace('_', "-")).is_some();
            assert_ne!(is_there, SET_BY_CONSOLE.contains(&option), "{} {option}", form.kind);
        }
        for excluded in EXCLUSIONS {
            let is_excluded = |name: &str| match (name, form.kind.as_str()) {
                // In a move, a household requires a role.
                ("role", "move") => false,
                ("mother", "annul-parent") => true,
                ("nationality", "marriage") => excluded.contains(&"unregistered"),
                _ => excluded.contains(&name),
            };
            let own = |(name, _): &&(&str, &str)| form.field(name).is_some() && !is_excluded(name);
            let typed = |&(name, value): &(_, _)| match (name, form.kind.as_str()) {
                ("kind", "annul-fact") => (name, "nationality"),
                ("kind", "renumber") => (name, "death"),
                ("number", "annul-fact" | "renumber") => (name, "2"),
                _ => (name, value),
            };
            let samples: Vec<_> = SAMPLES.iter().filter(own).map(typed).collect();
            let words = samples.iter().flat_map(|(name, value)| match *name {
                "missing" | "stays-out" | "replace" => vec![format!("--{name}")],
                "one" | "other" => vec![(*value).to_owned()],
                name => vec![format!("--{name}"), (*value).to_owned()],
            });
            let words = ["event".to_owned(), form.kind.clone()].into_iter().chain(words);
            let by_command =
                Line::try_parse_from(words).unwrap().kind.change().ok().map(|(_, change)| change);
            assert_eq!(form.read(&entries(&samples)).ok(), by_command, "{}", form.kind);

            let write = by_command.unwrap().write();
            let definition = form.definition();
            assert!(definition.operations().contains(&needs_of(&write).unwrap()), "{}", form.kind);
            match EventKind::of_write(&write) {
                Some(event) => assert!(definition.events().contains(&event), "{}", form.kind),
                None => assert!(definition.events().is_empty(), "{}", form.kind),
            }
        }
    }
}

#[test]
fn all_form_errors_are_reported_with_their_fields() {
    for (kind, given, expected) in [
        (
            "birth",
            &[("name", "An"), ("born", "31/02/2026"), ("mother", "x"), ("home", "nowhere"), ("tls", "/etc")]
                [..],
            &[("born", 0), ("mother", 0), ("home", 0), ("gender", 0)][..],
        ),
        ("death", &[("id", " "), ("on", "--help")], &[("on", 0), ("id", 0)]),
        ("death", &[("id", "uid=1")], &[("on", 0)]),
        ("marriage", &[("one", "uid=1"), ("on", "2026")], &[("other", 0)]),
        ("divorce", &[("on", "2026")], &[("one", 0)]),
        ("adoption", &[("child", "uid=1")], &[("mother", 0)]),
        ("contact", &[("id", "uid=1")], &[("phone", 0)]),
        ("correct", &[("id", "uid=1"), ("place", "001")], &[("name", 0)]),
        ("move", &[("id", "uid=1"), ("id", "7"), ("to", "00070@v34")], &[("id", 1)]),
        (
            "move",
            &[
                ("id", "uid=1"),
                ("id", ""),
                ("role", ""),
                ("role", "child"),
                ("household", "H1"),
                ("to", "00070@v34"),
            ],
            &[("id", 1)],
        ),
        (
            "move",
            &[("id", "uid=1"), ("id", "uid=2"), ("role", "head"), ("household", "H1"), ("to", "00070@v34")],
            &[("role", 0)],
        ),
    ] {
        let mistakes = Form::of(kind).unwrap().read(&entries(given)).unwrap_err();
        let found: Vec<_> = mistakes.iter().map(|mistake| (mistake.field.as_str(), mistake.row)).collect();
        assert_eq!(found, expected, "{kind} {given:?}: {mistakes:?}");
        for mistake in &mistakes {
            assert!(
                !mistake.text.is_empty() && !mistake.text.contains("--") && !mistake.text.contains('`'),
                "{mistake:?}"
            );
        }
    }
    assert!(Form::of("event").is_none() && Form::of("").is_none());
}

#[test]
fn rejection_paths_map_to_form_fields() {
    for (kind, path, field) in [
        ("birth", "birth.child.birth_name.given", Some(("name", 0))),
        ("birth", "birth.mother.personal_id", Some(("mother", 0))),
        ("move", "move.movers[1].household_role", Some(("role", 1))),
        ("move", "move.to.unit_code", Some(("to", 0))),
        ("death", "source.document", Some(("document", 0))),
        ("birth", "birth.child.ethnicity", Some(("ethnicity", 0))),
        ("annul-death", "annul_death.grounds.reason", Some(("reason", 0))),
        ("annul-merge", "annul_merge.duplicate", Some(("duplicate", 0))),
        ("contact", "person.phone_numbers[1]", Some(("phone", 0))),
        ("number", "new_personal_id.place_code", Some(("place", 0))),
        ("merge", "survivor", Some(("keep", 0))),
        ("death", "context.purpose", None),
    ] {
        let form = Form::of(kind).unwrap();
        let found = form.field_at(path).map(|(field, row)| (field.name.as_str(), row));
        assert_eq!(found, field, "{path}");
    }
}

#[test]
fn labels_are_short_and_say_nothing_of_the_command_line() {
    for language in [Language::En, Language::Vi] {
        for field in within(language, Form::all).iter().flat_map(|form| &form.fields) {
            let text = format!("{} {}", field.label, field.help);
            assert!(!text.contains("--") && !text.contains("uid=") && !field.label.is_empty(), "{text}");
            assert!(field.label.chars().count() < 80, "{text}");
        }
    }
}

#[test]
fn forms_have_no_english_for_a_vietnamese_reader() {
    for form in within(Language::Vi, Form::all) {
        let fields = form.fields.iter().flat_map(|field| [&field.label, &field.help]);
        let words: Vec<String> = fields.chain([&form.title]).flat_map(|text| english(text)).collect();
        assert!(words.is_empty(), "{}: {words:?}", form.kind);
        let wrong: Vec<_> = form.fields.iter().map(|field| (field.name.clone(), "--x".to_owned())).collect();
        let mistakes = within(Language::Vi, || form.read(&wrong)).unwrap_err();
        for mistake in mistakes {
            assert!(english(&mistake.text).is_empty(), "{} {mistake:?}", form.kind);
        }
    }
}

#[test]
fn examples_of_the_help_are_valid_events() {
    let mut kinds = 0;
    // Every example starts in the same column, and its continuation lines are indented further.
    for example in examples().split("\n  {").skip(1) {
        let text = format!("{{{}", example.split("\n\n").next().unwrap());
        let event: Event = json::read(text.as_bytes()).unwrap_or_else(|e| panic!("{text}: {e:?}"));
        assert!(Change::Event(event.into()).checked().is_ok(), "{text}");
        kinds += 1;
    }
    assert_eq!(kinds, 16);
}

#[test]
fn scanned_card_is_reported_as_unchecked() {
    let card = "001190000001||Nguyễn Thị Thúy|17051990|Nữ|Hoàn Kiếm, Hà Nội|01082024";
    for (words, count) in [
        (&["death", "--id", card][..], 1),
        (&["marriage", card, card], 2),
        (&["death", "--id", "001190000001", "--document", card], 0),
    ] {
        let warnings = Line::try_parse_from([&["event"], words].concat()).unwrap().kind.card_warnings();
        assert_eq!(warnings.len(), count, "{words:?}");
    }
}
