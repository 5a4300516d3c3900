//! Tests the web console over HTTP. Every page must load in English and in Vietnamese, even after the cluster has lost its leader
//! and then its quorum. Cross-site requests must be rejected.
//!
//! `scripts/trials/try-console` opens the same pages in a real browser, in each state of the cluster.

use dancu::cli::lab::fleet::Process;
use dancu::proto::registry::CreatePerson;
use dancu_harness::browser::Browser;
use dancu_harness::people::citizen;
use dancu_harness::{Cluster, TIMEOUT, eventually};

/// The maximum size of a page, in bytes.
const PAGE: usize = 200 << 10;

/// The links in a part of a page.
fn links(part: &str) -> impl Iterator<Item = &str> {
    part.split("href=\"").skip(1).filter_map(|link| link.split('"').next())
}

/// Checks every page in the menu and a node's page, in both languages, and in a real browser if one is available.
fn is_whole(browser: &Browser, state: &str) {
    let [first, nodes] = ["/", "/nodes"].map(|path| browser.page(path, "en"));
    let menu = first.split_once("<nav").and_then(|(_, rest)| rest.split_once("</nav>")).expect("a menu").0;
    let node = links(&nodes).find(|link| link.starts_with("/nodes/")).expect("a link to a node");
    let paths: Vec<&str> = links(menu).chain([node]).collect();
    assert!(paths.len() > 6, "{paths:?}");
    for (path, language) in paths.iter().flat_map(|path| [(path, "en"), (path, "vi")]) {
        let page = browser.page(path, language);
        assert!(page.contains("content-security-policy: default-src 'none'"), "{path}");
        assert!(page.contains(&format!("<html lang=\"{language}\"")) && page.contains("<h1>"), "{path}");
        assert!(page.len() < PAGE, "{path} has {} bytes", page.len());
        // The content security policy forbids both.
        assert!(!page.contains(" style=") && !page.contains(" onclick="), "{path}");
    }
    browser.look(state, &paths);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_console_shows_every_state_of_the_cluster() {
    let mut cluster = Cluster::start(3, 1).await;
    let (agency, leader) = (cluster.client(0), cluster.leader().await);
    for serial in 1..=20 {
        let create = CreatePerson { person: Some(citizen(serial)), accept_existing: false };
        agency.create(agency.context(), create).await.unwrap();
    }
    let endpoints: Vec<_> = cluster.fleet.nodes.iter().map(Process::client_address).collect();
    let browser = Browser::open(&endpoints.join(","));
    let shows = async |texts: [&str; 2]| {
        let what = format!("the console to show {texts:?}");
        let is_shown = async || {
            let page = browser.page("/", "en");
            texts.iter().all(|text| page.contains(text)).then_some(())
        };
        eventually(&what, TIMEOUT, is_shown).await;
    };

    shows(["data-state=\"warning\"", "This cluster has no backup."]).await;
    is_whole(&browser, "well");

    let name = format!("<strong>{}</strong>", cluster.fleet.nodes[leader].name());
    cluster.node(leader).kill().unwrap();
    shows(["data-state=\"warning\"", &name]).await;
    is_whole(&browser, "without-its-leader");

    cluster.node((leader + 1) % 3).kill().unwrap();
    shows(["data-state=\"bad\"", "NO WRITES"]).await;
    is_whole(&browser, "without-a-majority");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_console_admits_only_its_own_browser() {
    let cluster = Cluster::start(1, 0).await;
    let browser = Browser::open(&cluster.fleet.nodes[0].client_address());
    let status = |method: &str, path: &str, headers: &[(&str, &str)]| {
        let answer = browser.request(method, path, headers, "");
        let code = answer.split(' ').nth(1).map(str::to_owned);
        assert!(!answer.contains(cluster.fleet.nodes[0].name()), "a refusal tells nothing: {answer}");
        code.unwrap_or_default()
    };
    let (cookie, own) = (browser.cookie.as_str(), format!("http://{}", browser.host));
    assert_eq!(status("GET", &browser.link, &[]), "403", "the link works once");
    // Browsers send a cookie to every port of this machine, but not to other paths.
    let path = browser.path.as_str();
    assert!(path.len() > 20 && status("GET", path, &[]) == "403", "{path}");
    let page = browser.page(&format!("{path}/nodes"), "en");
    let pages: Vec<&str> = links(&page).filter(|link| link.starts_with('/')).collect();
    assert!(pages.len() > 3 && pages.iter().all(|link| link.starts_with(path)), "{pages:?}");
    assert_eq!(status("GET", "/", &[]), "403");
    assert_eq!(status("GET", "/", &[("cookie", cookie), ("host", "evil.example")]), "421");
    let post = |origin| status("POST", "/nothing", &[("cookie", cookie), ("origin", origin)]);
    assert_eq!([post("http://evil.example"), post("null"), post(&own)], ["403", "403", "404"]);
}
