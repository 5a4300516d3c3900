//! `dancu console`: a web application that shows the cluster, statistics, agencies and the registry in the user's browser.
//!
//! By default, the browser connects to this process over HTTP on loopback. This process calls the nodes over gRPC, with the user's
//! certificates. The crate reaches a cluster only through the client library, and must not depend on a node's internals.
//!
//! | file | purpose |
//! |---|---|
//! | auth.rs | admits only a browser that opened the link printed in the terminal; sets security headers |
//! | hosted/ | serves many officers over HTTPS instead, who sign in with OpenID Connect |
//! | office.rs | the user's agency and its permissions, from which defaults and buttons follow |
//! | watch.rs | polls every node in the background, so that status pages never wait for a node |
//! | frame.rs | the layout that all pages share, in the user's language |
//! | chart.rs | SVG charts |
//! | assets/ | the style sheet and the script |
//! | locales/ | the messages in English and Vietnamese |
//! | pages/ | one file or directory per page |
//!
//! Nodes need no extra port, password or session for the console. A page can do exactly what the same certificates allow on the
//! command line, and the audit trail records the same identity in both cases.

mod auth;
mod chart;
mod frame;
mod hosted;
mod office;
mod pages;
mod watch;

/// The messages of this crate, generated from `locales/`.
mod m {
    include!(concat!(env!("OUT_DIR"), "/messages.rs"));
}

use std::net::Ipv4Addr;
use std::process::ExitCode;
use std::sync::Arc;

use dancu_client::Client;
use dancu_runtime::http::serve_routes;
use dancu_runtime::tls::{Principal, Right};
use dancu_ui::Failure;
use dancu_ui::connect::Connect;
use dancu_ui::language::{localize, tr};
use dancu_ui::output::Output;
use dancu_ui::signal::stop_signal;
use parking_lot::Mutex;
use serde_json::json;
use tokio::net::TcpListener;
use tokio::signal::unix::{SignalKind, signal};

use self::auth::SessionAuth;
use self::frame::Tab;
use self::watch::Watch;

/// Options of the console.
#[derive(clap::Args)]
pub struct Args {
    #[command(flatten)]
    connect: Connect,
    /// Port on this machine [default: a free one]
    #[arg(long, default_value_t = 0, hide_default_value = true)]
    port: u16,
    /// Also open the link in the browser of this machine; other users here can see it until the browser has used it
    #[arg(long)]
    open: bool,
    /// Name of the office that issues extracts [default: the agency's name]
    #[arg(long, env = "DANCU_OFFICE", value_name = "NAME", default_value = "", hide_default_value = true)]
    office: String,
    #[command(flatten)]
    hosted: hosted::Args,
}

/// The state that all pages of one user share.
struct Console {
    client: Client,
    watch: Arc<Watch>,
    roles: Roles,
    /// The menu entries available to these roles.
    menu: Vec<Tab>,
    user: pages::User,
    /// The issuing office of the last extract.
    office: Mutex<String>,
    visits: pages::Visits,
    list_job: pages::JobSlot,
    /// Set in a hosted console.
    site: Option<Arc<hosted::Shared>>,
}

impl Console {
    fn new(client: Client, watch: Arc<Watch>, office: String) -> Self {
        let roles = Roles::of(&client);
        Self {
            client,
            watch,
            roles,
            menu: pages::menu(roles).collect(),
            user: pages::User::default(),
            office: Mutex::new(office),
            visits: pages::Visits::default(),
            list_job: pages::JobSlot::default(),
            site: None,
        }
    }
}

/// The kind of certificate that a page requires.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Role {
    /// Any certificate.
    Any,
    /// An agency's or an officer's certificate.
    Agency,
    /// An operator certificate.
    Operator,
    /// An auditor certificate.
    Auditor,
}

/// The roles that the process's certificates grant. Without TLS, the user has all of them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Roles {
    agency: bool,
    operator: bool,
    auditor: bool,
}

impl Roles {
    fn of(client: &Client) -> Self {
        let certificates = &client.options().certificates;
        let all = [&certificates.agency, &certificates.operator, &certificates.auditor];
        let holds = |role: fn(&Principal) -> bool| {
            certificates.is_empty() || all.into_iter().flatten().any(|tls| role(tls.holder()))
        };
        let audits = |holder: &Principal| matches!(holder, Principal::Operator { right: Right::Audit, .. });
        Self {
            agency: holds(|holder| holder.agency_id().is_some()),
            operator: holds(
                |holder| matches!(holder, Principal::Operator { right, .. } if *right != Right::Audit),
            ),
            auditor: holds(audits),
        }
    }

    /// The start page that suits these roles.
    fn first_page(self) -> Tab {
        match self {
            Self { operator: true, .. } => pages::OVERVIEW,
            Self { agency: true, .. } => pages::DESK,
            Self { auditor: true, .. } => pages::ACCESSES,
            _ => pages::POPULATION,
        }
    }

    /// Whether these roles include `role`.
    fn include(self, role: Role) -> bool {
        match role {
            Role::Any => true,
            Role::Agency => self.agency,
            Role::Operator => self.operator,
            Role::Auditor => self.auditor,
        }
    }
}

/// Serves the console until Ctrl-C.
///
/// # Errors
/// If the port is in use or a certificate cannot be used.
pub async fn run(args: Args, output: &Output) -> Result<ExitCode, Failure> {
    let client = args.connect.client()?;
    if args.hosted.is_enabled() {
        return hosted::run(args.hosted, Watch::start(&args.connect, &client, false), client, output).await;
    }
    let options = client.options();
    if let Some(officer) = options.certificates.officer().filter(|it| !it.agrees_with(&options.officer_id)) {
        return Err(Failure::Input(localize(m::TerminalOtherOfficer { officer })));
    }
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, args.port)).await;
    let listener = listener.map_err(|error| {
        Failure::Input(format!("cannot listen on port {}: {error}; choose another --port", args.port))
    })?;
    let address = listener.local_addr().map_err(Failure::fault)?;
    let watch = Watch::start(&args.connect, &client, Roles::of(&client).operator);
    let console = Arc::new(Console::new(client, watch, args.office));
    let auth = SessionAuth::new(address);
    let link = auth.link();
    output
        .result(|| json!({ "link": link }), || format!("{}\n\n  {link}\n", tr(m::TERMINAL_CONSOLE_OPEN)))?;
    if args.open {
        open_in_browser(&link);
    }
    let ended = console.clone();
    let stopped = async move {
        tokio::select! {
            _ = stop_signal() => {}
            () = closed_terminal() => {}
        }
        // Delete the uploaded list before the remaining responses are sent, because a second signal would cut the shutdown short.
        ended.list_job.replace(None);
    };
    serve_routes(listener, auth.protect(console), stopped).await;
    Ok(ExitCode::SUCCESS)
}

/// Waits for SIGHUP, which is sent when the terminal closes and would otherwise kill the process immediately.
async fn closed_terminal() {
    match signal(SignalKind::hangup()) {
        Ok(mut hangup) => drop(hangup.recv().await),
        Err(_) => std::future::pending().await,
    }
}

/// Opens the link in the desktop's browser. If that fails, the user can still open the printed link.
fn open_in_browser(link: &str) {
    let program = if cfg!(target_os = "macos") { "open" } else { "xdg-open" };
    if let Err(error) = std::process::Command::new(program).arg(link).spawn() {
        dancu_ui::errln!("dancu: no browser was opened, because {program} cannot be started: {error}");
    }
}

#[cfg(test)]
mod tests {
    use dancu_ui::language::spelling::english_words_in;

    use super::*;

    #[test]
    fn translations_have_no_english_words() {
        let found = english_words_in(&m::CATALOG);
        assert!(found.is_empty(), "{found:#?}");
    }

    #[test]
    fn start_page_depends_on_the_roles() {
        let roles = |agency, operator, auditor| Roles { agency, operator, auditor };
        for (roles, path) in [
            (roles(true, true, true), "/"),
            (roles(false, true, false), "/"),
            (roles(true, false, false), "/desk"),
            (roles(true, false, true), "/desk"),
            (roles(false, false, true), "/accesses"),
        ] {
            assert_eq!(roles.first_page().path, path, "{roles:?}");
            assert!(pages::menu(roles).any(|tab| tab.path == path));
        }
    }
}
