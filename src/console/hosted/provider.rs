//! The OpenID Connect authorization code flow, with PKCE, a state and a nonce.
//!
//! Anybody can begin a sign-in, so the console stores nothing for one. It derives the three secrets from its own key, a random cookie of
//! the browser, and the public part of the state.

use std::io;
use std::pin::Pin;
use std::time::Duration;

use base64::Engine as _;
use base64::prelude::BASE64_URL_SAFE_NO_PAD as BASE64;
use dancu_client::request_id;
use dancu_outbound::{Proxies, Timeouts, is_loopback};
use dancu_proto::registry::TokenIssuer;
use dancu_runtime::id_token;
use dancu_runtime::tls::PublicTls;
use oauth2::basic::{
    BasicErrorResponse, BasicRevocationErrorResponse, BasicTokenIntrospectionResponse, BasicTokenType,
};
use oauth2::url::Url;
use oauth2::{
    AsyncHttpClient, AuthUrl, AuthorizationCode, ClientId, ClientSecret, CsrfToken, EndpointNotSet,
    EndpointSet, ExtraTokenFields, HttpRequest, HttpResponse, PkceCodeChallenge, PkceCodeVerifier,
    RedirectUrl, RefreshToken, RequestTokenError, Scope, StandardRevocableToken, StandardTokenResponse,
    TokenResponse, TokenUrl,
};
use ring::hmac;
use serde::{Deserialize, Serialize};
use tokio::time::timeout;

use crate::auth::secrets_match;

/// The timeout for a whole request to the provider.
const TIMEOUT: Duration = Duration::from_secs(10);
const MAX_RESPONSE_BYTES: usize = 1 << 20;

#[derive(Debug, Deserialize, Serialize)]
struct IdToken {
    id_token: String,
}

impl ExtraTokenFields for IdToken {}

type Granted = StandardTokenResponse<IdToken, BasicTokenType>;
type Client = oauth2::Client<
    Refusal,
    Granted,
    BasicTokenIntrospectionResponse,
    StandardRevocableToken,
    BasicRevocationErrorResponse,
    EndpointSet,
    EndpointNotSet,
    EndpointNotSet,
    EndpointNotSet,
    EndpointSet,
>;
type Refusal = BasicErrorResponse;

/// The provider's description of itself (OpenID Connect Discovery 1.0).
#[derive(Deserialize)]
struct Metadata {
    issuer: String,
    authorization_endpoint: AuthUrl,
    token_endpoint: TokenUrl,
    jwks_uri: Url,
    end_session_endpoint: Option<Url>,
}

/// What the provider has issued. Nothing in it has been verified.
pub struct Tokens {
    pub id: String,
    pub refresh: Option<RefreshToken>,
}

/// A sign-in that this console has begun in a browser.
pub struct Attempt {
    /// The path of the page to return to.
    pub back: String,
    pub state: String,
    pub nonce: String,
    verifier: String,
}

pub struct Provider {
    client: Client,
    metadata: Metadata,
    http: Http,
    key: hmac::Key,
}

impl Provider {
    /// # Errors
    /// Why the provider cannot be used.
    pub async fn discover(
        issuer: &TokenIssuer,
        secret: Option<String>,
        callback: String,
    ) -> Result<Self, String> {
        let http = Http::new().map_err(|error| error.to_string())?;
        let url = format!("{}/.well-known/openid-configuration", issuer.url.trim_end_matches('/'));
        let metadata: Metadata =
            serde_json::from_slice(&http.get(&url).await?).map_err(|error| format!("{url}: {error}"))?;
        if metadata.issuer != issuer.url {
            return Err(format!(
                "the provider calls itself {:?}, so issuer {} needs exactly that url",
                metadata.issuer, issuer.name
            ));
        }
        let mut client = oauth2::Client::new(ClientId::new(issuer.audience.clone()))
            .set_auth_uri(metadata.authorization_endpoint.clone())
            .set_token_uri(metadata.token_endpoint.clone())
            .set_redirect_uri(RedirectUrl::new(callback).map_err(|error| error.to_string())?);
        if let Some(secret) = secret {
            client = client.set_client_secret(ClientSecret::new(
                secret.trim_start_matches('\u{FEFF}').trim().to_owned(),
            ));
        }
        Ok(Self {
            client,
            metadata,
            http,
            key: hmac::Key::new(hmac::HMAC_SHA256, (request_id() + &request_id()).as_bytes()),
        })
    }

    pub fn keys_url(&self) -> &Url {
        &self.metadata.jwks_uri
    }

    /// The signing keys that the provider publishes.
    ///
    /// # Errors
    /// Why they cannot be read.
    pub async fn keys(&self) -> Result<Vec<String>, String> {
        let url = self.keys_url().as_str();
        id_token::public_keys(&self.http.get(url).await?).map_err(|why| format!("{url}: {why}"))
    }

    /// The provider's own page for signing out.
    pub fn sign_out_url(&self) -> Option<Url> {
        let mut url = self.metadata.end_session_endpoint.clone()?;
        url.query_pairs_mut().append_pair("client_id", self.client.client_id());
        Some(url)
    }

    /// Begins a sign-in, and returns the provider's page for it. If `is_forced`, the provider is told to ignore its own session.
    pub fn begin(&self, browser: &str, back: &str, is_forced: bool) -> (Attempt, Url) {
        let attempt = self.attempt(browser, &request_id(), back.to_owned());
        let challenge =
            PkceCodeChallenge::from_code_verifier_sha256(&PkceCodeVerifier::new(attempt.verifier.clone()));
        let request = self.client.authorize_url(|| CsrfToken::new(attempt.state.clone()));
        let request = request
            .add_scope(Scope::new("openid".to_owned()))
            .set_pkce_challenge(challenge)
            .add_extra_param("nonce", &attempt.nonce);
        let (url, _) = if is_forced { request.add_extra_param("prompt", "login") } else { request }.url();
        (attempt, url)
    }

    /// The sign-in that has this state; `None` unless this console began it in this browser.
    pub fn resume(&self, browser: &str, state: &str) -> Option<Attempt> {
        let mut parts = state.split('.');
        let attempt =
            self.attempt(browser, parts.next()?, String::from_utf8(BASE64.decode(parts.next()?).ok()?).ok()?);
        secrets_match(state, &attempt.state).then_some(attempt)
    }

    fn attempt(&self, browser: &str, id: &str, back: String) -> Attempt {
        let public = format!("{id}.{}", BASE64.encode(&back));
        let secret = |name: &str| {
            BASE64.encode(hmac::sign(&self.key, format!("{name}.{public}.{browser}").as_bytes()))
        };
        Attempt {
            back,
            state: format!("{public}.{}", secret("state")),
            nonce: secret("nonce"),
            verifier: secret("verifier"),
        }
    }

    /// Redeems the code of a sign-in.
    ///
    /// # Errors
    /// Why there is no ID token.
    pub async fn redeem(&self, attempt: &Attempt, code: &str) -> Result<Tokens, String> {
        let request = self.client.exchange_code(AuthorizationCode::new(code.to_owned()));
        let request = request.set_pkce_verifier(PkceCodeVerifier::new(attempt.verifier.clone()));
        tokens(request.request_async(&self.http).await)
    }

    /// # Errors
    /// Why there is no new ID token. A provider need not issue one.
    pub async fn refresh(&self, token: &RefreshToken) -> Result<Tokens, String> {
        tokens(self.client.exchange_refresh_token(token).request_async(&self.http).await)
    }
}

fn tokens(response: Result<Granted, RequestTokenError<io::Error, Refusal>>) -> Result<Tokens, String> {
    match response {
        Ok(granted) => Ok(Tokens {
            id: granted.extra_fields().id_token.clone(),
            refresh: granted.refresh_token().cloned(),
        }),
        Err(RequestTokenError::Request(error)) => Err(error.to_string()),
        Err(error) => Err(error.to_string()),
    }
}

/// Sends requests to the provider.
struct Http(dancu_outbound::Client);

impl Http {
    fn new() -> io::Result<Self> {
        let tls = Some(PublicTls::load()?);
        Ok(Self(dancu_outbound::Client {
            tls,
            proxies: Proxies::from_env()?,
            timeouts: Timeouts::each(TIMEOUT),
        }))
    }

    async fn get(&self, url: &str) -> Result<Vec<u8>, String> {
        let request =
            axum::http::Request::get(url).body(Vec::new()).map_err(|error| format!("{url}: {error}"))?;
        let response = self.call(request).await.map_err(|error| format!("{url}: {error}"))?;
        if response.status().is_success() {
            Ok(response.into_body())
        } else {
            Err(format!("{url}: {}", response.status()))
        }
    }
}

impl<'c> AsyncHttpClient<'c> for Http {
    type Error = io::Error;
    type Future = Pin<Box<dyn Future<Output = io::Result<HttpResponse>> + Send + 'c>>;

    fn call(&'c self, request: HttpRequest) -> Self::Future {
        Box::pin(async move {
            if request.uri().scheme_str() != Some("https") && !is_loopback(request.uri()) {
                return Err(io::Error::other("a provider on another machine needs https"));
            }

            let exchange =
                async { self.0.send(request.map(Into::into)).await?.read(MAX_RESPONSE_BYTES).await };
            Ok(timeout(TIMEOUT, exchange).await??.map(Into::into))
        })
    }
}
