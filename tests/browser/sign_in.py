#!/usr/bin/env python3
"""Starts a cluster, an OpenID provider and a hosted console, and works there as three officers, each in a Chromium of their own.

Usage: sign_in.py DANCU PROVIDER

PROVIDER is one of providers.py. The screenshots are saved in $DANCU_SCREENSHOTS/hosted.
"""

import contextlib
import json
import os
import pathlib
import ssl
import subprocess
import sys
import tempfile
import time
import urllib.request

from desk import AXE, press, shows
from look import WIDTHS, serious, wide
from playwright.sync_api import expect, sync_playwright
from providers import CONSOLE, PROVIDER, PROVIDERS, SECRET

FOLDER = pathlib.Path(os.environ["DANCU_SCREENSHOTS"]) / "hosted"
PROGRAM = pathlib.Path(sys.argv[1]).resolve()
SAMPLE_POLICIES = pathlib.Path(__file__).resolve().parents[2] / "cluster/policy.toml"
NODE_PORT = 7601
# The demonstration accounts of LemonLDAP::NG.
CLERK, CHIEF, NEIGHBOR = "rtyler", "dwho", "msmith"
ENDPOINT = f"127.0.0.1:{NODE_PORT}"
PERSON, NAME = "001140987654", "Đỗ Thị Mận"
STRANGER = f'{{ subject = "{NEIGHBOR}", id = "5", name = "Phạm Văn Cường", role = "clerk" }}'
POLICY = f"""
[[issuer]]
name = "hanoi"
url = "{PROVIDER}"
audience = "dancu"
gateway = "CONSOLE.01"
fetch_keys = true

[[agency]]
id = "UBND.00070"
name = "UBND phường Hoàn Kiếm"
policies = ["commune", "commune-chief"]
communes = ["00070"]
issuer = "hanoi"
officers = [
  {{ subject = "{CLERK}", id = "17", name = "Lê Thị An", role = "clerk" }},
  {{ subject = "{CHIEF}", id = "1", name = "Trần Thị Bình", role = "chief" }},
]

[[agency]]
id = "UBND.00004"
name = "UBND phường Ba Đình"
policies = ["commune"]
communes = ["00004"]
issuer = "hanoi"
officers = [{STRANGER}]
"""


def dancu(*arguments):
    holders = {"DANCU_TLS": "agency-dancu-dev", "DANCU_OPERATOR_TLS": "operator-local", "DANCU_AUDITOR_TLS": "operator-auditor"}
    environment = {"DANCU_ENDPOINTS": ENDPOINT} | {name: f"cluster/certs/clients/{holder}" for name, holder in holders.items()}
    return subprocess.run([PROGRAM, *arguments], env=environment, check=True, stdout=subprocess.PIPE, text=True).stdout


def until(what, condition):
    deadline = time.monotonic() + 180
    while not (value := condition()):
        assert time.monotonic() < deadline, f"timed out waiting until {what}"
        time.sleep(0.5)
    return value


def get(url):
    """The body of a successful response, or None."""
    with contextlib.suppress(OSError):
        return urllib.request.urlopen(url, context=ssl.create_default_context(cafile="site.pem")).read()
    return None


def apply(policy):
    pathlib.Path("policy.toml").write_text(policy)
    dancu("policy", "apply", "policy.toml")


def start(stack):
    """Starts the servers in the current directory, and returns the provider."""

    def serve(*command):
        process = stack.enter_context(subprocess.Popen(command, env=os.environ | {"SSL_CERT_FILE": "site.pem"}, stdout=subprocess.PIPE, text=True))
        stack.callback(process.terminate)
        return process

    certificate = "req -x509 -newkey rsa:2048 -nodes -subj /CN=console -keyout site.key -out site.pem"
    certificate += " -addext subjectAltName=IP:127.0.0.1,DNS:localhost -addext basicConstraints=CA:FALSE"
    subprocess.run(["openssl", *certificate.split()], check=True, capture_output=True)
    provider = PROVIDERS[sys.argv[2]](serve)
    until("the provider responds", lambda: get(PROVIDER + provider.keys_path))
    assert any("is ready" in line for line in serve(PROGRAM, "dev", "--data", "cluster", "--log", "error", "--base-port", str(NODE_PORT)).stdout)
    dancu("policy", "apply", SAMPLE_POLICIES)
    apply(POLICY)
    name = dict(zip(("family", "middle", "given"), NAME.split()))
    person = {"personal_id": PERSON, "birth_date": "1940-05-17", "gender": "female", "birth_name": name}
    dancu("person", "create", json.dumps({**person, "permanent_residence": {"unit_code": "00070", "unit_edition": "v34"}}))
    dancu("certs", "issue", "--folder", "cluster/certs", "agency", "CONSOLE.01")
    pathlib.Path("secret").write_text(SECRET + "\n")
    files = "--tls cluster/certs/clients/agency-CONSOLE.01 --certificate site.pem --key site.key --client-secret-file secret"
    files += " --idle-minutes 1"
    console = serve(PROGRAM, "console", "-e", ENDPOINT, "--url", CONSOLE, "--listen", f"127.0.0.1:{provider.console_port}", *files.split())
    assert CONSOLE in console.stdout.readline()
    return provider


def launch(playwright, profile):
    """Starts Chromium with a profile directory, in which its cookies outlive it."""
    options = {"executable_path": os.environ["DANCU_CHROMIUM"], "args": ["--no-sandbox"], "ignore_https_errors": True, "locale": "en"}
    page = playwright.chromium.launch_persistent_context(f"profile-{profile}", **options).pages[0]
    page.goto(CONSOLE)
    return page


def sign_in(playwright, provider, account, profile=None):
    page = launch(playwright, profile or account)
    provider.sign_in(page, account)
    page.wait_for_url(f"{CONSOLE}/**")
    return page


def inspect(page, name, text):
    shows(page, text)
    page.evaluate(AXE)
    for width in reversed(WIDTHS):
        page.set_viewport_size({"width": width, "height": 900})
        page.screenshot(path=FOLDER / f"{name}-{width}.png", full_page=True)
        problems = list(serious(page))
        assert not problems and wide(page) <= 0, f"{name} at {width}: {wide(page)} pixels too wide, {problems}"


def desk(page):
    page.goto(CONSOLE)
    shows(page, "Recorded today")


def search(page):
    page.get_by_role("search").get_by_role("textbox").fill(PERSON)
    press(page, "Search")


def sees_nothing(page):
    desk(page)
    assert NAME not in page.content() and 'name="request"' not in page.content() and "death" not in page.inner_text("main")
    search(page)
    shows(page, "Find")
    assert NAME not in page.content()


def record_death(provider, clerk, chief, stranger):
    search(clerk)
    inspect(clerk, "record", NAME)
    clerk.get_by_text("Record an event").click()
    press(clerk, "Record a death")
    clerk.fill("#on-0", "01/06/2026")
    rotate_key(provider, (chief, stranger))
    # The form must survive the detour to the provider.
    until("the token is due", lambda: clerk.request.get(f"{CONSOLE}/register").status == 401)
    stay(chief, stranger)
    press(clerk, "Check")
    inspect(clerk, "check", "A second officer must approve")
    press(clerk, "Send for approval")
    shows(clerk, "Nothing is recorded yet")
    press(clerk, "Show the request")
    shows(clerk, "Another officer who may approve")
    sees_nothing(stranger)

    desk(chief)
    inspect(chief, "desk", "To approve")
    press(chief, NAME)
    inspect(chief, "request", "Lê Thị An")
    press(chief, "Approve and record")
    inspect(chief, "approved", "applied")
    desk(clerk)
    inspect(clerk, "recorded", NAME)
    sees_nothing(stranger)

    trail = dancu("audit", "find", "--by-agency", "UBND.00070").splitlines()
    for officer, method in (("17 Lê Thị An", "SubmitChangeRequest"), ("1 Trần Thị Bình", "DecideChangeRequest")):
        assert any(f"{officer} (proven" in line and method in line for line in trail), "\n".join(trail)
    assert "keys of issuer hanoi, fetched" in dancu("audit", "find", "--limit", "1000", "--json")


def stay(*pages):
    """Keeps these officers from timing out."""
    for page in pages:
        desk(page)


def rotate_key(provider, others):
    keys = get(PROVIDER + provider.keys_path)
    provider.rotate()
    until("the provider has a new key", lambda: get(PROVIDER + provider.keys_path) not in (keys, None))
    stay(*others)


def final_content(page):
    """The HTML of the page at which the browser stops. Unlike page.content(), a locator retries if the page navigates meanwhile."""
    document = page.locator("html:has(body):not(:has(meta[http-equiv=refresh]))")
    document.wait_for(state="attached")
    page.wait_for_load_state("networkidle")
    return document.inner_html()


def is_signed_out(page):
    """Asserts that a browser shows nothing of the registry, and has no session."""
    content = final_content(page)
    assert "Trần Thị Bình" not in content and NAME not in content, page.url
    assert page.request.get(f"{CONSOLE}/session").text() == "0"


def sign_out(provider, chief):
    desk(chief)
    forged = chief.request.post(f"{CONSOLE}/sign-out", headers={"origin": PROVIDER})
    assert forged.status == 403 and chief.request.get(f"{CONSOLE}/session").text() != "0"
    press(chief, "Sign out")
    provider.finish_sign_out(chief)
    is_signed_out(chief)

    # Go to every page that Back can reach, including the provider's pages of the sign-in.
    browser = chief.context.new_cdp_session(chief)
    history = browser.send("Page.getNavigationHistory")["entries"]
    for url in dict.fromkeys(entry["url"] for entry in history):
        chief.go_back()
        is_signed_out(chief)
        chief.goto(url)
        is_signed_out(chief)
    chief.goto(CONSOLE)
    expect(chief.locator("[name=password]")).to_be_visible()


def reopen_browser(playwright, provider):
    """The chief closes the browser without signing out."""
    chief = sign_in(playwright, provider, CHIEF, "shared")
    shows(chief, "Recorded today")
    # A provider may keep its cookie when the browser closes.
    remembered = [cookie | {"expires": time.time() + 3600} for cookie in chief.context.cookies(PROVIDER)]
    chief.context.add_cookies(remembered)
    chief.context.close()
    page = launch(playwright, "shared")
    is_signed_out(page)
    page.context.close()


def leave_unattended(playwright, provider):
    page = sign_in(playwright, provider, CHIEF, "unattended")
    page.goto(f"{CONSOLE}/register/event/death")
    page.fill("#on-0", "02/06/2026")
    warning = page.get_by_role("dialog")
    expect(warning).to_be_hidden()
    expect(warning).to_be_visible(timeout=45_000)
    inspect(page, "idle-warning", "")
    page.get_by_role("button", name="Stay signed in").click()
    until("the session is extended", lambda: int(page.request.get(f"{CONSOLE}/session").text()) > 50)
    expect(warning).to_be_hidden()

    page.wait_for_url(f"{PROVIDER}/**", timeout=90_000)
    provider.finish_sign_out(page)
    page.go_back()
    is_signed_out(page)
    page.goto(CONSOLE)
    provider.sign_in(page, CHIEF)
    expect(page.locator("#on-0")).to_have_value("02/06/2026")


def revoke(playwright, provider, stranger):
    desk(stranger)
    apply(POLICY.replace(STRANGER, ""))
    until("the officer is refused", lambda: stranger.goto(CONSOLE) and is_revoked(stranger))
    inspect(sign_in(playwright, provider, NEIGHBOR, "unlisted"), "unlisted", f"your account is {NEIGHBOR}")


def is_revoked(page):
    content = final_content(page)
    return "no longer accepts this sign-in" in content or "no agency lists" in content


def main():
    FOLDER.mkdir(parents=True, exist_ok=True)
    expect.set_options(timeout=30_000)
    with tempfile.TemporaryDirectory() as directory, contextlib.ExitStack() as stack, sync_playwright() as playwright:
        os.chdir(directory)
        provider = start(stack)
        stranger, chief, clerk = (sign_in(playwright, provider, account) for account in (NEIGHBOR, CHIEF, CLERK))
        record_death(provider, clerk, chief, stranger)
        revoke(playwright, provider, stranger)
        sign_out(provider, chief)
        reopen_browser(playwright, provider)
        leave_unattended(playwright, provider)
    print(f"hosted, {sys.argv[2]}: sign-in, approval, renewal, key rotation, revocation, sign-out and idle timeout work", file=sys.stderr)


if __name__ == "__main__":
    main()
