//! `dancu console`: the cluster, its figures, its agencies and the register, in the browser of the person who runs it.
//!
//! This crate owns the web application. It reaches a cluster only through the client, and must not know a node's internals.
//!
//! ```text
//! browser -- HTTP on loopback -- this process -- gRPC with the person's certificates -- nodes
//! ```
//!
//! | file | |
//! |---|---|
//! | door.rs | admits only the browser with the link of the terminal; headers of every answer |
//! | watch.rs | asks every node all the time, so that no page waits for a node |
//! | frame.rs | the frame of a page in the reader's language |
//! | chart/ | charts as SVG |
//! | assets/ | the style and the script |
//! | pages/ | a file or folder for each page |
//!
//! Nodes have no port, password or session for it. A page can do what the certificates of its process can do on the command
//! line, and the audit trail names the same person.
//!
//! Deliberately absent: access from other machines. Every reader runs a console with their own certificate.

mod chart;
mod door;
mod frame;
mod pages;
mod watch;

use std::net::Ipv4Addr;
use std::process::ExitCode;
use std::sync::Arc;

use dancu_client::Client;
use dancu_runtime::http::serve_routes;
use dancu_runtime::tls::{Principal, Right};
use dancu_ui::Failure;
use dancu_ui::connect::Connect;
use dancu_ui::language::tr;
use dancu_ui::output::Output;
use dancu_ui::signal::stop_signal;
use serde_json::json;
use tokio::net::TcpListener;
use tokio::signal::unix::{SignalKind, signal};

use self::door::Door;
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
}

/// What all pages share.
struct Console {
    client: Client,
    door: Door,
    watch: Arc<Watch>,
    roles: Roles,
    /// The pages for these roles.
    menu: Vec<Tab>,
    memory: pages::Memory,
    desk: pages::Desk,
}

/// What a page needs of the reader's certificates.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Role {
    /// Any certificate.
    Any,
    /// An agency's.
    Agency,
    /// An operator's.
    Operator,
    /// An auditor's.
    Auditor,
}

/// The roles of the certificates. Without TLS a caller has all of them.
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
            agency: holds(|holder| matches!(holder, Principal::Agency(_))),
            operator: holds(
                |holder| matches!(holder, Principal::Operator { right, .. } if *right != Right::Audit),
            ),
            auditor: holds(audits),
        }
    }

    /// The first page: what the certificates are for.
    fn first_page(self) -> Tab {
        match self {
            Self { operator: true, .. } => pages::OVERVIEW,
            Self { agency: true, .. } => pages::REGISTER,
            Self { auditor: true, .. } => pages::ACCESSES,
            _ => pages::POPULATION,
        }
    }

    /// Whether a page for this role is of use.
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
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, args.port)).await;
    let listener = listener.map_err(|error| {
        Failure::Input(format!("cannot listen on port {}: {error}; choose another --port", args.port))
    })?;
    let address = listener.local_addr().map_err(Failure::fault)?;
    let roles = Roles::of(&client);
    let console = Arc::new(Console {
        door: Door::new(address),
        watch: Watch::start(&args.connect, &client, roles.operator),
        roles,
        menu: pages::menu(roles).collect(),
        memory: pages::Memory::default(),
        desk: pages::Desk::default(),
        client,
    });
    let link = console.door.link();
    output.result(
        || json!({ "link": link }),
        || format!("{}\n\n  {link}\n", tr("The console is open for one browser, until Ctrl-C:")),
    )?;
    if args.open {
        open_in_browser(&link);
    }
    let ended = console.clone();
    let stopped = async move {
        tokio::select! {
            _ = stop_signal() => {}
            () = closed_terminal() => {}
        }
        // Before the last pages are sent, which a second signal cuts off.
        ended.desk.replace(None);
    };
    serve_routes(listener, pages::routes(console), stopped).await;
    Ok(ExitCode::SUCCESS)
}

/// Waits until the terminal is closed, which would end this process at once.
async fn closed_terminal() {
    match signal(SignalKind::hangup()) {
        Ok(mut hangup) => drop(hangup.recv().await),
        Err(_) => std::future::pending().await,
    }
}

/// Starts the browser of the desktop. The printed link works without it.
fn open_in_browser(link: &str) {
    let program = if cfg!(target_os = "macos") { "open" } else { "xdg-open" };
    if let Err(error) = std::process::Command::new(program).arg(link).spawn() {
        eprintln!("dancu: no browser was opened, because {program} cannot be started: {error}");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn console_begins_with_what_its_certificates_are_for() {
        let roles = |agency, operator, auditor| Roles { agency, operator, auditor };
        for (roles, path) in [
            (roles(true, true, true), "/"),
            (roles(false, true, false), "/"),
            (roles(true, false, false), "/register"),
            (roles(true, false, true), "/register"),
            (roles(false, false, true), "/accesses"),
        ] {
            assert_eq!(roles.first_page().path, path, "{roles:?}");
            assert!(pages::menu(roles).any(|tab| tab.path == path));
        }
    }
}
