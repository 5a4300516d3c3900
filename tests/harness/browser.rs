//! A minimal HTTP client that acts as a browser. It starts its own `dancu console` (the web interface) and signs in.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::process::{Child, Command, Stdio};

use rustix::process::Signal;
use serde_json::Value;

use super::command::dancu;

/// A running `dancu console` and a browser session in it. Both end with the test.
pub struct Browser {
    console: Child,
    /// Where the console listens, as host:port.
    pub host: String,
    /// The path of the link that the console printed first.
    pub link: String,
    /// The session cookie.
    pub cookie: String,
    /// The cookie's `Path` attribute.
    pub path: String,
}

impl Browser {
    /// Starts a console for these endpoints, and signs in.
    pub fn open(endpoints: &str) -> Self {
        Self::of(&mut dancu(["--json", "console", "-e", endpoints]))
    }

    /// Starts a console with a custom command, and signs in.
    pub fn of(command: &mut Command) -> Self {
        let mut console = command.stdout(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap();
        let (mut output, mut text) = (BufReader::new(console.stdout.take().unwrap()), String::new());
        let link = loop {
            assert_ne!(output.read_line(&mut text).unwrap(), 0, "the console ended: {text}");
            if let Ok(ready) = serde_json::from_str::<Value>(&text) {
                break ready["link"].as_str().unwrap().to_owned();
            }
        };
        let (host, query) = link.strip_prefix("http://").unwrap().split_once('/').unwrap();
        let mut browser = Self {
            console,
            host: host.to_owned(),
            link: format!("/{query}"),
            cookie: String::new(),
            path: String::new(),
        };
        let answer = browser.request("GET", &browser.link, &[], "");
        let (_, cookie) = answer.split_once("set-cookie: ").expect("the link works");
        browser.cookie = cookie.split(';').next().unwrap().to_owned();
        let (_, path) = cookie.split_once("Path=").expect("the cookie has a path");
        browser.path = path.lines().next().unwrap().to_owned();
        browser
    }

    /// Sends a request with only these headers and those that HTTP requires, and returns the whole response.
    pub fn request(&self, method: &str, path: &str, headers: &[(&str, &str)], body: &str) -> String {
        String::from_utf8(self.exchange(method, path, headers, body.as_bytes())).unwrap()
    }

    /// Like `request`, but for binary content.
    pub fn exchange(&self, method: &str, path: &str, headers: &[(&str, &str)], body: &[u8]) -> Vec<u8> {
        let given = |(name, value): &(&str, &str)| format!("{name}: {value}\r\n");
        let mut headers: String = headers.iter().map(given).collect();
        if !headers.contains("host: ") {
            headers += &given(&("host", &self.host));
        }
        let mut stream = TcpStream::connect(&self.host).unwrap();
        let length = body.len();
        write!(
            stream,
            "{method} {path} HTTP/1.1\r\n{headers}content-length: {length}\r\nconnection: close\r\n\r\n"
        )
        .unwrap();
        stream.write_all(body).unwrap();
        let mut answer = Vec::new();
        stream.read_to_end(&mut answer).unwrap();
        answer
    }

    /// A page in a language, `en` or `vi`. Redirects are followed.
    pub fn page(&self, path: &str, language: &str) -> String {
        let cookies = format!("{}; dancu-language={language}", self.cookie);
        let page = self.request("GET", path, &[("cookie", &cookies)], "");
        if let Some(url) = location(&page) {
            return self.page(url, language);
        }
        assert!(page.starts_with("HTTP/1.1 200 "), "{path}: {page}");
        page
    }

    /// Submits a form with these fields, and returns the resulting page in English.
    pub fn post(&self, path: &str, entries: &[(String, String)]) -> String {
        self.page(&self.submit(path, entries), "en")
    }

    /// Submits a form with these fields, and returns the URL that the browser keeps in its history.
    pub fn submit(&self, path: &str, entries: &[(String, String)]) -> String {
        let body = form_urlencoded::Serializer::new(String::new()).extend_pairs(entries).finish();
        let origin = format!("http://{}", self.host);
        let kind = "application/x-www-form-urlencoded";
        let headers = [("cookie", self.cookie.as_str()), ("origin", &origin), ("content-type", kind)];
        let response = self.request("POST", path, &headers, &body);
        location(&response).unwrap_or_else(|| panic!("{path} does not redirect: {response}")).to_owned()
    }
}

/// The target of a redirect, without its fragment.
fn location(response: &str) -> Option<&str> {
    let (_, rest) = response.strip_prefix("HTTP/1.1 303 ")?.split_once("location: ")?;
    rest.split(['\r', '#']).next()
}

impl Browser {
    /// Opens pages in a real browser, if `DANCU_BROWSER` specifies a program that does so; see `scripts/trials/try-console`.
    pub fn look(&self, state: &str, paths: &[&str]) {
        let Some(program) = std::env::var_os("DANCU_BROWSER") else { return };
        let mut looks = Command::new(program);
        looks.args([&format!("http://{}", self.host), &self.cookie, state]).args(paths);
        assert!(looks.status().unwrap().success(), "the browser found problems: see above");
    }

    /// Records the divorce of the woman with this name in a real browser, if `DANCU_DESK` specifies a program that does so.
    pub fn try_desk(&self, wife: &str) {
        let Some(program) = std::env::var_os("DANCU_DESK") else { return };
        let mut tries = Command::new(program);
        tries.args([&format!("http://{}{}", self.host, self.path), &self.cookie, wife]);
        assert!(tries.status().unwrap().success(), "the browser found problems: see above");
    }

    /// Sends a signal to the console, and waits for it to exit.
    pub fn end(mut self, signal: Signal) {
        super::dev::signal(&self.console, signal);
        assert!(self.console.wait().unwrap().success());
    }
}

impl Drop for Browser {
    fn drop(&mut self) {
        let _ = self.console.kill();
        let _ = self.console.wait();
    }
}
