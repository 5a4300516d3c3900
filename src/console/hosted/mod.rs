//! A console that serves the officers of many communes over HTTPS. They sign in at an OpenID Connect provider, and every call carries the
//! officer's ID token, which the nodes verify. The console's own certificate has no permissions.
//!
//! | file | purpose |
//! |---|---|
//! | mod.rs | the options, the startup, and the periodic check of the provider's keys |
//! | guard.rs | signs officers in and out, and passes each request to its officer's pages |
//! | sessions.rs | the officers who are signed in |
//! | provider.rs | the authorization code flow |
//! | fetch.rs | HTTP requests to the provider |

mod guard;
mod provider;
mod sessions;

use std::net::SocketAddr;
use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use dancu_client::Client;
use dancu_proto::registry::TokenIssuer;
use dancu_runtime::http::serve_site;
use dancu_runtime::id_token::key_name;
use dancu_runtime::tls::SiteTls;
use dancu_ui::Failure;
use dancu_ui::failure::read_text;
use dancu_ui::output::Output;
use dancu_ui::signal::stop_signal;
use oauth2::url::Url;
use parking_lot::Mutex;
use serde_json::json;
use tokio::net::TcpListener;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

pub use self::guard::SIGN_OUT;
use self::provider::Provider;
use self::sessions::Sessions;
use crate::watch::Watch;

/// How often idle sessions are ended, the certificate is reloaded, and the provider's keys are compared with the registry's.
const CHECK_INTERVAL: Duration = Duration::from_secs(30);

/// All uploaded lists together take at most this many blocks of this size.
const UPLOAD_BLOCKS: usize = 64;
const UPLOAD_BLOCK_BYTES: u64 = 8 << 20;

/// Options of a hosted console.
#[derive(clap::Args)]
#[group(id = "hosted")]
pub struct Args {
    /// Serve officers who sign in with OpenID Connect at this public address, for example https://console.hanoi.example
    #[arg(long, value_parser = origin, requires_all = ["certificate", "key"], conflicts_with_all = ["port", "open"])]
    #[expect(rustdoc::bare_urls, reason = "this is the text of --help")]
    url: Option<String>,
    /// The address to listen at
    #[arg(long, value_name = "IP:PORT", default_value = "0.0.0.0:443", requires = "url")]
    listen: SocketAddr,
    /// The certificate chain for browsers (PEM); a renewed one is picked up
    #[arg(long, value_name = "FILE", requires = "url")]
    certificate: Option<PathBuf>,
    /// Its private key (PEM)
    #[arg(long, value_name = "FILE", requires = "url")]
    key: Option<PathBuf>,
    /// A file with the console's client secret at the provider [default: none, for a public client]
    #[arg(long, value_name = "FILE", requires = "url")]
    client_secret_file: Option<PathBuf>,
    /// Sign an officer out after this many minutes without a request
    #[arg(long, value_name = "MINUTES", default_value_t = 30, value_parser = clap::value_parser!(u64).range(1..=720), requires = "url")]
    idle_minutes: u64,
}

impl Args {
    pub fn is_enabled(&self) -> bool {
        self.url.is_some()
    }
}

fn origin(text: &str) -> Result<String, &'static str> {
    let url = Url::parse(text).ok().filter(|url| url.scheme() == "https" && url.path() == "/");
    url.map(|url| url.origin().ascii_serialization()).ok_or("expected https://HOST or https://HOST:PORT")
}

/// What the pages of all officers share.
pub struct Shared {
    /// How long a session lasts without a request.
    pub idle: Duration,
    lacks_keys: AtomicBool,
    uploads: Arc<Semaphore>,
}

impl Shared {
    fn new(idle: Duration) -> Arc<Self> {
        Arc::new(Self { idle, lacks_keys: false.into(), uploads: Semaphore::new(UPLOAD_BLOCKS).into() })
    }

    /// Whether the provider publishes a key that the registry does not know.
    pub fn lacks_keys(&self) -> bool {
        self.lacks_keys.load(Ordering::Relaxed)
    }

    /// Reserves room for an upload, if there is any.
    pub fn reserve_upload(&self, bytes: u64) -> Option<OwnedSemaphorePermit> {
        self.uploads
            .clone()
            .try_acquire_many_owned(bytes.div_ceil(UPLOAD_BLOCK_BYTES).max(1).try_into().ok()?)
            .ok()
    }
}

struct Site {
    /// The public address, as browsers send it in the header `Origin`.
    origin: String,
    /// Calls without a token.
    client: Client,
    watch: Arc<Watch>,
    provider: Provider,
    sessions: Sessions,
    shared: Arc<Shared>,
    /// What the last check found.
    problem: Mutex<Option<String>>,
}

/// Serves the console until it is told to stop.
///
/// # Errors
/// If a file or the address cannot be used, or if the registry or the provider does not respond.
pub async fn run(
    args: Args,
    watch: Arc<Watch>,
    client: Client,
    output: &Output,
) -> Result<ExitCode, Failure> {
    let certificates = &client.options().certificates;
    if certificates.operator.is_some() || certificates.auditor.is_some() {
        return Err(Failure::Input(
            "a hosted console takes no operator's or auditor's certificate: unset them, and start it outside a sandbox's directory".to_owned(),
        ));
    }
    let origin = args.url.unwrap_or_default();
    let tls = Arc::new(
        SiteTls::load(args.certificate.unwrap_or_default(), args.key.unwrap_or_default())
            .map_err(Failure::Input)?,
    );
    let secret = args.client_secret_file.as_deref().map(read_text).transpose()?;
    let provider =
        Provider::discover(&issuer(&client).await?, secret, format!("{origin}{}", guard::CALLBACK))
            .await
            .map_err(Failure::fault)?;
    let listener = TcpListener::bind(args.listen).await;
    let listener =
        listener.map_err(|error| Failure::Input(format!("cannot listen at {}: {error}", args.listen)))?;
    let idle = Duration::from_mins(args.idle_minutes);
    let site = Arc::new(Site {
        origin,
        client,
        watch,
        provider,
        sessions: Sessions::new(idle),
        shared: Shared::new(idle),
        problem: None.into(),
    });
    site.check(&tls).await;
    output.result(|| json!({ "link": site.origin }), || format!("The console is open at {}", site.origin))?;
    let (routes, checked) = (guard::routes(site.clone()), tls.clone());
    let stopped = async move {
        let checks = async {
            loop {
                tokio::time::sleep(CHECK_INTERVAL).await;
                site.check(&checked).await;
            }
        };
        tokio::select! {
            _ = stop_signal() => {}
            () = checks => {}
        }
        site.sessions.end_if(|_| true);
    };
    serve_site(listener, tls, routes, stopped).await;
    Ok(ExitCode::SUCCESS)
}

/// The issuer that the registry has for this console.
async fn issuer(client: &Client) -> Result<TokenIssuer, Failure> {
    let id = &client.options().agency_id;
    let unknown =
        || Failure::Input(format!("no issuer has {id} as its gateway: add one with `dancu policy apply`"));
    client.describe_caller().await?.issuer.ok_or_else(unknown)
}

impl Site {
    async fn check(&self, tls: &SiteTls) {
        self.sessions.expire();
        let problem = self.compare_keys().await.and(tls.reload()).err();
        if std::mem::replace(&mut *self.problem.lock(), problem.clone()) != problem {
            dancu_ui::errln!("dancu: {}", problem.as_deref().unwrap_or("the problem is resolved"));
        }
    }

    /// Providers publish a key before they sign with it, which gives the administrators time to apply it.
    async fn compare_keys(&self) -> Result<(), String> {
        let known = issuer(&self.client).await.map_err(|failure| failure.to_string())?;
        let published = self.provider.keys().await?;
        let new = published.iter().find(|key| !known.keys.contains(key));
        self.shared.lacks_keys.store(new.is_some(), Ordering::Relaxed);
        let difference = match (new, known.keys.iter().find(|key| !published.contains(key))) {
            (Some(key), _) => format!(
                "the provider has the new key {}, and nobody can sign in once it is used",
                key_name(key)
            ),
            (None, Some(key)) => format!(
                "the registry still trusts the key {}, which the provider has withdrawn",
                key_name(key)
            ),
            (None, None) => return Ok(()),
        };
        Err(format!(
            "{difference}: save {} as the keys of issuer {}, and run `dancu policy apply`",
            self.provider.keys_url(),
            known.name
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn uploads_share_a_bounded_room() {
        let shared = Shared::new(Duration::ZERO);
        let mut held: Vec<_> = std::iter::from_fn(|| shared.reserve_upload(128 << 20)).collect();
        assert!(held.len() == 4 && shared.reserve_upload(0).is_none());
        held.pop();
        assert!(shared.reserve_upload(1).is_some());
    }
}
