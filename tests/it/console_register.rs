//! Tests the web console's page for registry clerks. Acting as a browser, the test finds a person, records a life event exactly
//! once, and corrects a mistake.

use std::thread;

use dancu_harness::browser::Browser;
use dancu_harness::command::{dancu, json};
use dancu_harness::dev::Dev;
use serde_json::json;

fn entries(pairs: &[(&str, &str)]) -> Vec<(String, String)> {
    pairs.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect()
}

/// A page's hidden form fields, plus the button that is pressed.
fn and_press(page: &str, button: &str) -> Vec<(String, String)> {
    let hidden = page.split("<input type=\"hidden\" name=\"").skip(1).map(|input| {
        let (name, rest) = input.split_once("\" value=\"").unwrap();
        let value = rest.split('"').next().unwrap();
        let value =
            value.replace("&quot;", "\"").replace("&lt;", "<").replace("&gt;", ">").replace("&amp;", "&");
        (name.to_owned(), value)
    });
    hidden.chain(entries(&[(".do", button)])).collect()
}

#[test]
fn console_records_an_event_once_and_keeps_what_was_entered() {
    let folder = tempfile::tempdir().unwrap();
    let dev = Dev::start(&folder.path().join("data"));
    let endpoint = dev.address(3);
    let does =
        |arguments: &[&str]| json(&mut dancu([&["--json"], arguments, &["-e", &endpoint]].concat()), 0);
    let person = |given: &str, gender: &str| {
        let name = json!({ "family": "Nguyễn", "given": given });
        let person = json!({ "birth_name": name, "birth_date": "1990-05-17", "gender": gender, "old_id_numbers": ["271450001"] });
        format!("uid={}", does(&["person", "create", &person.to_string()])["person_uid"])
    };
    let (minh, hoa) = (person("Minh", "male"), person("Hoa", "female"));
    let browser = Browser::open(&endpoint);

    let found = browser.post("/register", &entries(&[("name", "nguyen minh"), ("born", "1990")]));
    assert!(found.contains(&format!("value=\"{minh}\"")) && found.contains("1990-05-17"), "{found}");
    let several = browser.post("/register", &entries(&[("number", "271450001")]));
    assert!(several.contains("several people hold this CMND number"), "{several}");
    let record = browser.post("/register/person", &entries(&[("key", &minh)]));
    assert!(record.contains("Nguyễn Minh, 1990-05-17") && record.contains("271450001"), "{record}");

    // A double click.
    let marriage = "/register/event/marriage";
    let couple = [("one", minh.as_str()), ("other", &hoa), ("on", "31/01/2020"), (".do", "check")];
    let without_officer = browser.post(marriage, &entries(&couple));
    assert!(without_officer.contains(".officer-0-mistake"), "{without_officer}");
    let entered = entries(&[&couple[..], &[(".officer", "Trần Thị Bình")]].concat());
    let check = browser.post(marriage, &entered);
    assert!(check.contains("Nguyễn Hoa, 1990-05-17") && check.contains("2020-01-31"), "{check}");
    let form = and_press(&check, "record");
    let pages = thread::scope(|scope| {
        let clicks = [(); 2].map(|()| scope.spawn(|| browser.post(marriage, &form)));
        clicks.map(|click| click.join().unwrap())
    });
    assert!(pages.iter().all(|page| page.contains("This is recorded.")), "{pages:?}");
    let versions =
        |person: &str| does(&["person", "history", "--id", person])["versions"].as_array().unwrap().len();
    assert_eq!((versions(&minh), versions(&hoa)), (2, 2));
    let history = browser.post("/register/history", &entries(&[("key", &minh)]));
    assert!(history.contains("marriage: ") && history.contains("Trần Thị Bình"), "{history}");
    // The officer is remembered, even on a page that was not reached through a form. A printable page has no menu.
    assert!(browser.page("/register", "vi").contains("value=\"Trần Thị Bình\""));
    let paper = browser.post("/register/paper", &entries(&[("key", &minh)]));
    assert!(paper.contains("Nguyễn Hoa") && !paper.contains("<nav") && !paper.contains("<form"), "{paper}");

    // The same marriage from a new form, and an impossible marriage.
    let record = |entered: &[(String, String)]| {
        browser.post(marriage, &and_press(&browser.post(marriage, entered), "record"))
    };
    assert!(record(&entered).contains("This was in the register already."));
    let second = entries(&[
        ("one", &person("Mai", "female")),
        ("other", &minh),
        ("on", "31/01/2021"),
        (".do", "check"),
    ]);
    let refused = record(&second);
    assert!(refused.contains("has a spouse") && refused.contains("value=\"31/01/2021\""), "{refused}");
    assert_eq!(versions(&minh), 2);
    dev.interrupt();
}

/// A user who is about to overwrite someone else's concurrent change is warned first, whichever page the form was opened from.
#[test]
fn console_register_does_not_overwrite_unseen_changes() {
    let folder = tempfile::tempdir().unwrap();
    let dev = Dev::start(&folder.path().join("data"));
    let endpoint = dev.address(0);
    let does =
        |arguments: &[&str]| json(&mut dancu([&["--json"], arguments, &["-e", &endpoint]].concat()), 0);
    let name = json!({ "family": "Trần", "given": "Hoa" });
    let person = json!({ "birth_name": name, "birth_date": "1990-05-17", "gender": "female" });
    let id = format!("uid={}", does(&["person", "create", &person.to_string()])["person_uid"]);
    let somebody_else = |name: &str| does(&["event", "correct", "--id", &id, "--name", name]);
    let browser = Browser::open(&endpoint);
    let correct = "/register/event/correct";
    let entered = entries(&[("id", &id), ("name", "Trần Hòa")]);

    // Open the form from the person's record, and then open an empty form, where the review step is the first to show the person.
    let record = browser.post("/register/person", &entries(&[("key", &id), (".officer", "Bình")]));
    somebody_else("Trần Hoà Bình");
    let from_record = browser.post(correct, &[and_press(&record, "check"), entered.clone()].concat());
    let refused = browser.post(correct, &and_press(&from_record, "record"));
    assert!(refused.contains("has changed"), "{refused}");
    let empty = browser.post(correct, &[entered, entries(&[(".do", "check")])].concat());
    somebody_else("Trần Hoàn");
    let refused = browser.post(correct, &and_press(&empty, "record"));
    assert!(refused.contains("has changed"), "{refused}");
    assert_eq!(does(&["person", "get", "--id", &id])["person"]["birth_name"]["given"], "Hoàn");

    // The user has now seen the change.
    let check = browser.post(
        correct,
        &[and_press(&refused, "check"), entries(&[("id", &id), ("name", "Trần Hòa")])].concat(),
    );
    let recorded = browser.post(correct, &and_press(&check, "record"));
    assert!(recorded.contains("This is recorded."), "{recorded}");
    dev.interrupt();
}
