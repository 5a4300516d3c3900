//! Chooses the proxy for a URL, from the variables `HTTPS_PROXY`, `HTTP_PROXY` and `NO_PROXY`, or their lowercase forms.

use std::net::IpAddr;
use std::sync::Arc;
use std::{env, io};

use hyper::Uri;
use hyper_util::client::proxy::matcher::{Intercept, Matcher};

/// The configured proxies. The default is none.
#[derive(Clone, Debug, Default)]
pub struct Proxies(Option<Arc<Matcher>>);

impl Proxies {
    /// Reads the environment. An unusable proxy is an error, because ignoring it would send requests around the proxy.
    pub fn from_env() -> io::Result<Self> {
        Self::from_variables(|name| env::var(name).ok())
    }

    /// Like [`Self::from_env`], with the variables that `lookup` finds.
    pub fn from_variables(lookup: impl Fn(&str) -> Option<String>) -> io::Result<Self> {
        let variable = |name: &str| {
            let mut values = [lookup(name), lookup(&name.to_lowercase())].into_iter().flatten();
            values.find(|value| !value.trim().is_empty()).unwrap_or_default().trim().to_owned()
        };
        let proxy = |name: &str| {
            let url = variable(name);
            if url.is_empty() || is_http_proxy(&url) {
                return Ok(url);
            }
            // The value may contain a password.
            let message = format!("{name} must be a URL such as http://proxy.example:3128");
            Err(io::Error::new(io::ErrorKind::InvalidInput, message))
        };

        let builder = Matcher::builder().https(proxy("HTTPS_PROXY")?).http(proxy("HTTP_PROXY")?);
        Ok(Self(Some(Arc::new(builder.no(variable("NO_PROXY")).build()))))
    }

    /// A request to this machine never uses a proxy: it may be unencrypted, and would reach the proxy's machine.
    pub(crate) fn for_url(&self, url: &Uri) -> Option<Intercept> {
        self.0.as_ref().filter(|_| !is_loopback(url))?.intercept(url)
    }
}

fn is_http_proxy(url: &str) -> bool {
    let parsed = Matcher::builder().all(url).build().intercept(&Uri::from_static("https://any.example"));
    parsed.is_some_and(|proxy| matches!(proxy.uri().scheme_str(), Some("http" | "https")))
}

/// Whether a URL is that of a server on this machine.
pub fn is_loopback(url: &Uri) -> bool {
    let host = url.host().unwrap_or_default().trim_matches(['[', ']']);
    host.eq_ignore_ascii_case("localhost") || host.parse().is_ok_and(|address: IpAddr| address.is_loopback())
}
