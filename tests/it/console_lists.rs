//! Tests the web console's page that compares a list of people with the registry. Acting as a browser, the test uploads a file,
//! gets the results, recovers from a lost connection, and finishes the check. The console must leave no files behind.

use std::path::Path;
use std::time::Duration;

use dancu_harness::TIMEOUT;
use dancu_harness::browser::Browser;
use dancu_harness::command::{dancu, json};
use dancu_harness::dev::{Dev, base_port};
use rustix::process::Signal;
use serde_json::Value;

use crate::check_list::population;
use crate::register_tools::Clerk;

/// A console that keeps its temporary files in this directory.
fn console(dev: &Dev, temporary: &Path) -> Browser {
    let mut command = dancu(["--json", "console", "--timeout", "2", "-e", &dev.address(0)]);
    Browser::of(command.env("TMPDIR", temporary))
}

/// Submits a form with a file. The response redirects to the list's page, or explains why the file was rejected.
fn choose(browser: &Browser, name: &str, content: &[u8]) -> String {
    let head = format!("--B\r\nContent-Disposition: form-data; name=\"list\"; filename=\"{name}\"\r\n\r\n");
    let body = [head.as_bytes(), content, b"\r\n--B--\r\n"].concat();
    let origin = format!("http://{}", browser.host);
    let kind = "multipart/form-data; boundary=B";
    let headers = [("cookie", browser.cookie.as_str()), ("origin", &origin), ("content-type", kind)];
    let answer = browser.exchange("POST", "/lists", &headers, &body);
    let answer = String::from_utf8(answer).unwrap();
    if answer.starts_with("HTTP/1.1 303 ") { browser.page("/lists", "en") } else { answer }
}

/// Submits a form that redirects to the list's page.
fn press(browser: &Browser, path: &str, entries: &str) {
    let origin = format!("http://{}", browser.host);
    let kind = "application/x-www-form-urlencoded";
    let headers = [("cookie", browser.cookie.as_str()), ("origin", &origin), ("content-type", kind)];
    let answer = browser.request("POST", path, &headers, entries);
    assert!(answer.starts_with("HTTP/1.1 303 ") && answer.contains("location: /lists"), "{answer}");
}

/// Waits until the list's page contains this string.
fn shows(browser: &Browser, text: &str) -> String {
    let begun = std::time::Instant::now();
    loop {
        let page = browser.page("/lists", "en");
        if page.contains(text) {
            return page;
        }
        assert!(begun.elapsed() < TIMEOUT, "no {text:?}: {page}");
        std::thread::sleep(Duration::from_millis(50));
    }
}

fn files(folder: &Path) -> usize {
    std::fs::read_dir(folder).unwrap().count()
}

/// A table of `count` living people, plus one under a different name, and one person who is not registered.
fn table(people: &[Value], count: usize) -> String {
    let alive: Vec<&Value> =
        people.iter().filter(|person| person["physical_status"]["kind"] == "alive").collect();
    let row = |person: &Value, name: &str| {
        let [id, born] = ["personal_id", "birth_date"].map(|field| person[field].as_str().unwrap());
        format!("{id},{name},{born},<i>\n")
    };
    let name = |person: &Value| {
        ["family", "middle", "given"]
            .map(|part| person["birth_name"][part].as_str().unwrap_or_default())
            .join(" ")
    };
    let rows: String = alive[..count].iter().map(|person| row(person, &name(person))).collect();
    let other = row(alive[count], "Người Khác");
    let unknown = "001190999999,Không Ai <script>,11/11/1911,\n";
    format!("Số định danh,Họ và tên,Ngày sinh,Ghi chú\n{rows}{other}{unknown}")
}

#[test]
#[ignore = "slow"]
fn console_list_check_survives_a_lost_connection_and_cleans_up() {
    let folder = tempfile::tempdir().unwrap();
    let (data, temporary) = (folder.path().join("data"), folder.path().join("temporary"));
    std::fs::create_dir(&temporary).unwrap();
    let port = base_port();
    let dev = Dev::start_at(&data, port);
    let here = Clerk::at(&dev, 0);
    let people = population(&here, folder.path());
    let browser = console(&dev, &temporary);

    // Files that are not lists of people.
    assert!(browser.page("/lists", "vi").contains("type=\"file\""));
    assert!(choose(&browser, "", b"").contains("Choose a file first."));
    let refused = choose(&browser, "<b>.csv", b"a,b\n1,2\n");
    assert!(
        refused.contains("&lt;b&gt;.csv: none of the first") && !refused.contains("<b>.csv"),
        "{refused}"
    );
    assert_eq!(files(&temporary), 0);

    // A workbook with one person whose name differs and one who is not registered.
    let at = |name: &str| folder.path().join(name).to_str().unwrap().to_owned();
    let (list, book) = (at("list.csv"), at("danh sách.xlsx"));
    std::fs::write(&list, table(&people, 20)).unwrap();
    let expected = here.ends(1, &["check", &list, "--output", &book])["outcomes"].clone();
    assert_eq!(expected["not_found"], 1);
    let columns = choose(&browser, "danh sách.xlsx", &std::fs::read(&book).unwrap());
    for text in ["danh sách.xlsx", "Số định danh", "personal id", "(not compared)", "Ghi chú"] {
        assert!(columns.contains(text), "{text}: {columns}");
    }
    assert_eq!(files(&temporary), 1);
    browser.look("list-columns", &["/lists"]);

    // No node responds until the cluster is back.
    dev.interrupt();
    press(&browser, "/lists/compare", "");
    let waiting = shows(&browser, "The registry does not respond.");
    assert!(waiting.contains("data-renewed-after=\"2\"") && waiting.contains("<progress"), "{waiting}");
    browser.look("list-waiting", &["/lists"]);
    let dev = Dev::start_at(&data, port);
    let results = shows(&browser, "Download the list with the results");
    for text in
        ["2 of 22 rows need attention.", "Họ và tên: Không Ai &lt;script&gt;", "Họ và tên: Người Khác"]
    {
        assert!(results.contains(text), "{text}: {results}");
    }
    assert!(!results.contains("<script>") && !results.contains(" style="), "{results}");
    browser.look("list-results", &["/lists"]);
    assert!(browser.page("/lists", "vi").contains("2 trong 22 dòng cần xem lại."));

    // The download is a workbook with the same results.
    let cookie = [("cookie", browser.cookie.as_str())];
    let answer = browser.exchange("GET", "/lists/copy", &cookie, b"");
    let end = answer.windows(4).position(|end| end == b"\r\n\r\n").unwrap();
    let headers = String::from_utf8_lossy(&answer[..end]).into_owned();
    assert!(headers.contains("filename*=UTF-8''danh%20s%C3%A1ch.checked.xlsx"), "{headers}");
    let copy = at("copy.xlsx");
    std::fs::write(&copy, &answer[end + 4..]).unwrap();
    assert_eq!(Clerk::at(&dev, 3).ends(1, &["check", &copy])["outcomes"], expected);

    press(&browser, "/lists/end", "");
    assert!(browser.page("/lists", "en").contains("type=\"file\"") && files(&temporary) == 0);

    // The clerk maps one column manually and excludes another.
    let misleading = table(&people, 20).replace("Số định danh", "Mã").replace("Ghi chú", "Giới tính");
    let columns = choose(&browser, "misleading.csv", misleading.as_bytes());
    assert!(columns.contains("<option value=\"personal_id\">"), "{columns}");
    press(&browser, "/lists/compare", "column=personal_id&column=&column=&column=nothing");
    shows(&browser, "2 of 22 rows need attention.");
    press(&browser, "/lists/end", "");

    // Closing the terminal ends the console too.
    for signal in [Signal::INT, Signal::HUP] {
        let browser = console(&dev, &temporary);
        choose(&browser, "list.csv", &std::fs::read(&list).unwrap());
        assert_eq!(files(&temporary), 1);
        browser.end(signal);
        assert_eq!(files(&temporary), 0, "{signal:?}");
    }
    dev.interrupt();
}

#[test]
#[ignore = "slow"]
fn console_asks_about_an_undecided_column_and_remembers_the_answer() {
    let directory = tempfile::tempdir().unwrap();
    let dev = Dev::start_at(&directory.path().join("data"), base_port());
    let people = population(&Clerk::at(&dev, 0), directory.path());
    let configuration = directory.path().join("configuration");
    let mut command = dancu(["--json", "console", "-e", &dev.address(0)]);
    let browser = Browser::of(command.env("TMPDIR", directory.path()).env("XDG_CONFIG_HOME", &configuration));
    let list = |count: usize| {
        let table = table(&people, count).replace("Ngày sinh", "<b>Mốc");
        table.lines().take(1 + count).collect::<Vec<_>>().join("\n")
    };
    let question = "choose not to compare them: &lt;b&gt;Mốc";
    let page = choose(&browser, "list.csv", list(5).as_bytes());
    assert!(page.contains(question) && !page.contains("<b>"), "{page}");
    assert!(page.contains("<td><strong>Họ và tên") && page.contains("<td class=\"quiet\">Ghi chú"), "{page}");
    browser.look("list-question", &["/lists"]);

    // Without an answer, the comparison does not begin.
    press(&browser, "/lists/compare", "");
    shows(&browser, question);
    press(&browser, "/lists/compare", "column=&column=&column=birth_date&column=&remember=1");
    shows(&browser, "No row needs attention.");

    assert!(!choose(&browser, "next.csv", list(7).as_bytes()).contains(question));
    let next = directory.path().join("next.csv");
    std::fs::write(&next, list(7)).unwrap();
    let mut check = dancu(["--json", "check", "-e", &dev.address(0)]);
    let summary = json(check.arg(&next).env("XDG_CONFIG_HOME", &configuration), 0);
    assert_eq!(summary["cells"]["birth_date"]["same"], 7);
    dev.interrupt();
}

#[test]
#[ignore = "slow"]
fn console_stops_at_a_shifted_column_until_the_clerk_continues() {
    let directory = tempfile::tempdir().unwrap();
    let dev = Dev::start_at(&directory.path().join("data"), base_port());
    let people = population(&Clerk::at(&dev, 0), directory.path());
    let browser = console(&dev, directory.path());
    let table = table(&people, 150);
    let (ids, others): (Vec<&str>, Vec<&str>) = table.lines().filter_map(|line| line.split_once(',')).unzip();
    let shifted: String =
        ids[2..].iter().zip(&others[1..]).map(|(id, rest)| format!("{id},{rest}\n")).collect();
    choose(&browser, "shifted.csv", format!("{},{}\n{shifted}", ids[0], others[0]).as_bytes());

    // Submitting the first form again does not override the stop.
    for _ in 0..2 {
        press(&browser, "/lists/compare", "");
        let page = shows(&browser, "continue anyway");
        assert!(page.contains("Ghi chú") && !page.contains("Download"), "{page}");
    }
    press(&browser, "/lists/compare", "keep_going=1");
    shows(&browser, "151 of 151 rows need attention.");
    dev.interrupt();
}
