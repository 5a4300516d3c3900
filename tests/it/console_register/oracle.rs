//! An oracle for a commune's whole work. The clerk registers the acts of seeded couples, and sends each act twice. Outdated,
//! respelled and mistyped lists follow. Records, books, extracts and counts must still equal the truth.

use dancu_harness::command;
use dancu_testkit::seeds::seed;
use rand::seq::SliceRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use rand_chacha::ChaCha8Rng;

use super::*;
use crate::register_tools::Clerk;

const CLERK: [&str; 5] = ["officer", "UBND.00070", "17", "--role", "clerk"];
const CHIEF: [&str; 5] = ["officer", "UBND.00070", "1", "--role", "chief"];
const CONTEXT: &str = "--purpose civil-status --basis law";
/// The clerk's commune and its neighbor, each with its code.
const HERE: (&str, &str) = ("00070", "Phường Hoàn Kiếm, Hà Nội");
const NEXT: (&str, &str) = ("00004", "Phường Ba Đình, Hà Nội");
const GIVEN_NAMES: [&str; 8] = ["Bình", "Châu", "Giang", "Hà", "Khánh", "Ngọc", "Thủy", "Xuân"];

struct Citizen {
    id: String,
    name: String,
    born: String,
    /// The commune before any act.
    first_home: (&'static str, &'static str),
    home: (&'static str, &'static str),
    is_dead: bool,
}

impl Citizen {
    fn create(desk: &Desk, number: usize, gender: &str, home: (&'static str, &'static str)) -> Self {
        let (digit, family) = if gender == "male" { (0, "Vũ") } else { (1, "Lê") };
        let (id, given, day) = (format!("001{digit}9000000{number}"), GIVEN_NAMES[number], 10 + number);
        let record = json!({
            "personal_id": id, "birth_name": { "family": family, "given": given }, "gender": gender,
            "birth_date": format!("1990-05-{day}"), "marital_status": "never_married", "nationalities": ["VN"],
            "permanent_residence": { "unit_code": home.0, "unit_edition": "v34" },
        });
        desk.run(&["person", "create", &record.to_string()]);
        let (name, born) = (format!("{family} {given}"), format!("{day}/05/1990"));
        Self { id, name, born, first_home: home, home, is_dead: false }
    }

    fn as_party(&self) -> String {
        format!("{}, {}, {}", self.id, self.name, self.born)
    }
}

/// Sends an act twice. The second request must change nothing, whatever its result.
fn register(office: &Clerk, act: &[&str]) {
    office.does(act);
    command::run(office.arguments(act));
}

/// Proposes an act twice, and has the chief approve whatever is proposed.
fn register_with_approval(clerk: &Clerk, chief: &Clerk, act: &[&str]) {
    let proposal = [act, &["--propose"]].concat();
    let request = clerk.does(&proposal)["request"].clone();
    chief.does(&["request", "approve", request["id"].as_str().unwrap()]);
    command::run(clerk.arguments(&proposal));
    for request in chief.does(&["request", "list"])["requests"].as_array().into_iter().flatten() {
        command::run(chief.arguments(&["request", "approve", request["id"].as_str().unwrap()]));
    }
}

/// Imports a list that replaces recorded values. Returns the exit code.
fn import(desk: &Desk, name: &str, header: &str, rows: impl Iterator<Item = String>) -> i32 {
    let path = desk.folder.path().join(name);
    let rows = rows.collect::<Vec<_>>().join("\n");
    std::fs::write(&path, format!("Số định danh;Họ và tên;Ngày sinh;{header}\n{rows}\n")).unwrap();
    let list = path.to_str().unwrap();
    desk.run(&["import", "--check", list]);
    let (mapping, address) = (format!("{list}.mapping.toml"), desk.dev.address(0));
    command::run(["import", list, "--mapping", &mapping, "--existing", "replace", "--apply", "-e", &address])
        .0
}

/// Sends the state before any act in two spellings, and a list with mistyped numbers. Each has rows that must be rejected.
fn send_lists(desk: &Desk, people: &[&Citizen], random: &mut ChaCha8Rng) {
    let outdated =
        |it: &Citizen, name: &str| format!("{};{name};{};{};Chưa kết hôn", it.id, it.born, it.first_home.1);
    let respelled = |it: &Citizen| {
        let words = it.name.split(' ').map(|word| dancu_domain::text::plain(word).collect::<String>());
        words.collect::<Vec<_>>().join(" ").to_uppercase()
    };
    let columns = "Nơi thường trú;Tình trạng hôn nhân";
    assert_eq!(import(desk, "old.csv", columns, people.iter().map(|it| outdated(it, &it.name))), 1);
    assert_eq!(import(desk, "plain.csv", columns, people.iter().map(|it| outdated(it, &respelled(it)))), 1);
    // Each row reports a death under the number of somebody else.
    let others = people.iter().cycle().skip(random.random_range(1..people.len()));
    let mistyped = people
        .iter()
        .zip(others)
        .map(|(it, other)| format!("{};{};{};01/07/2025", other.id, it.name, it.born));
    assert_eq!(import(desk, "dead.csv", "Ngày chết", mistyped), 1);
}

fn examine_records(desk: &Desk, couples: &[[Citizen; 2]]) {
    for [groom, bride] in couples {
        for person in [groom, bride] {
            let record = desk.run(&["person", "get", &person.id])["person"].clone();
            let name = ["family", "given"].map(|part| record["birth_name"][part].as_str().unwrap()).join(" ");
            assert_eq!(name, person.name);
            assert_eq!(record["physical_status"]["kind"] == "deceased", person.is_dead, "{record}");
            if !person.is_dead {
                assert_eq!(record["permanent_residence"]["unit_code"], person.home.0, "{record}");
                assert_eq!(record["marital_status"] == "married", !groom.is_dead, "{record}");
            }
        }
    }
}

/// The sum of a kind's row in the table of monthly counts.
fn count(page: &str, kind: &str) -> usize {
    let (_, row) =
        page.rsplit_once(&format!("scope=\"row\">{kind}</th>")).unwrap_or_else(|| panic!("{page}"));
    let (row, _) = row.split_once("</tr>").unwrap();
    row.split(['<', '>']).filter_map(|text| text.parse::<usize>().ok()).sum()
}

#[test]
#[ignore = "slow"]
fn records_books_extracts_and_counts_are_true_whatever_lists_arrive() {
    let (desk, mut random) = (Desk::open(0), ChaCha8Rng::seed_from_u64(seed()));
    desk.run(&["policy", "apply", SAMPLE_POLICIES]);
    let [clerk, chief] = [CLERK, CHIEF].map(|officer| {
        Clerk::at_address(&desk.dev.address(0))
            .with(["--tls", &desk.issue(&officer)])
            .with(CONTEXT.split(' '))
    });
    let registrar = Clerk::at_address(&desk.dev.address(0));

    let mut couples: Vec<[Citizen; 2]> = (0..GIVEN_NAMES.len())
        .map(|number| {
            let home = if random.random() { HERE } else { NEXT };
            [Citizen::create(&desk, number, "male", home), Citizen::create(&desk, number, "female", HERE)]
        })
        .collect();
    couples.shuffle(&mut random);
    let mut deaths = Vec::new();
    for (number, [groom, bride]) in couples.iter_mut().enumerate() {
        let on = format!("{:02}/03/2025", random.random_range(1..=28));
        register(&clerk, &["event", "marriage", &groom.as_party(), &bride.id, "--on", &on]);
        if groom.home == HERE && number % 2 == 0 {
            register_with_approval(
                &clerk,
                &chief,
                &["event", "death", "--id", &groom.id, "--on", "01/06/2025"],
            );
            groom.is_dead = true;
            deaths.push(json!([deaths.len() + 1, [groom.name]]));
        } else {
            groom.home = if groom.home == HERE { NEXT } else { HERE };
            register(&registrar, &["event", "move", "--id", &groom.id, "--to", groom.home.1]);
        }
    }

    let people: Vec<&Citizen> = couples.iter().flatten().collect();
    send_lists(&desk, &people, &mut random);
    examine_records(&desk, &couples);

    let book = |kind: &str| -> Vec<Value> {
        let entry = |act: &Value| {
            let names: Value =
                act["parties"].as_array().unwrap().iter().map(|it| it["name"].clone()).collect();
            json!([act["number"], names])
        };
        clerk.does(&["book", kind])["acts"].as_array().unwrap().iter().map(entry).collect()
    };
    let marriages =
        (1..).zip(&couples).map(|(number, [groom, bride])| json!([number, [groom.name, bride.name]]));
    assert_eq!(book("marriage"), marriages.collect::<Vec<_>>());
    assert_eq!(book("death"), deaths);

    let console = desk.console_of(&["officer", "UBND.00070", "18", "--role", "clerk"], CONTEXT);
    let counts = console.post("/desk/book", &entries(&[("kind", "marriage")]));
    assert_eq!(
        ["marriage", "death or disappearance", "birth"].map(|kind| count(&counts, kind)),
        [couples.len(), deaths.len(), 0]
    );
    let year = dancu_ui::time::today().year;
    for (number, [groom, bride]) in (1..).zip(&couples).filter(|(_, [groom, _])| !groom.is_dead) {
        let request = console.post("/register/extract", &entries(&[("key", &bride.id)]));
        let typed = [("kind", "marriage"), ("office", "UBND phường Hoàn Kiếm")];
        let paper = console.post("/register/paper", &form(&request, "/register/paper", &typed));
        let named = people.iter().filter(|it| paper.contains(&it.name)).map(|it| &it.name);
        assert_eq!(named.collect::<Vec<_>>(), [&groom.name, &bride.name], "{paper}");
        assert!(paper.contains(&format!("{number}/{year}")), "{paper}");
    }
    desk.dev.interrupt();
}
