#!/usr/bin/env python3
"""Starts a cluster, an OpenID provider and a hosted console, and works there as three officers, each in a Chromium of their own.

Usage: sign_in.py DANCU ALGORITHM

The provider signs with ALGORITHM, RS256 or PS256. The screenshots are saved in $DANCU_SCREENSHOTS/hosted.
"""

import contextlib
import json
import os
import pathlib
import signal
import ssl
import subprocess
import sys
import tempfile
import time
import urllib.request

from desk import AXE, press, shows
from look import WIDTHS, serious, wide
from playwright.sync_api import expect, sync_playwright

FOLDER = pathlib.Path(os.environ["DANCU_SCREENSHOTS"]) / "hosted"
PROGRAM = pathlib.Path(sys.argv[1]).resolve()
PROVIDER_SCRIPT = pathlib.Path(__file__).resolve().with_name("provider.mjs")
SAMPLE_POLICIES = PROVIDER_SCRIPT.parents[2] / "cluster/policy.toml"
NODE_PORT, PROVIDER_PORT, CONSOLE_PORT = 7601, 7610, 7611
# Different hosts, so that the browser treats them as different sites.
PROVIDER, CONSOLE = f"https://localhost:{PROVIDER_PORT}", f"https://127.0.0.1:{CONSOLE_PORT}"
ENDPOINT = f"127.0.0.1:{NODE_PORT}"
PERSON, NAME = "001140987654", "Đỗ Thị Mận"
STRANGER = '{ subject = "stranger", id = "5", name = "Phạm Văn Cường", role = "clerk" }'
POLICY = f"""
[[issuer]]
name = "hanoi"
url = "{PROVIDER}"
audience = "dancu"
gateway = "CONSOLE.01"
keys = "hanoi.jwks"

[[agency]]
id = "UBND.00070"
name = "UBND phường Hoàn Kiếm"
policies = ["commune", "commune-chief"]
communes = ["00070"]
issuer = "hanoi"
officers = [
  {{ subject = "clerk", id = "17", name = "Lê Thị An", role = "clerk" }},
  {{ subject = "chief", id = "1", name = "Trần Thị Bình", role = "chief" }},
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
    pathlib.Path("hanoi.jwks").write_bytes(until("the provider responds", lambda: get(f"{PROVIDER}/jwks")))
    pathlib.Path("policy.toml").write_text(policy)
    dancu("policy", "apply", "policy.toml")


def start(stack):
    """Starts the servers in the current directory, and returns the provider's process."""

    def serve(*command):
        process = stack.enter_context(subprocess.Popen(command, env=os.environ | {"SSL_CERT_FILE": "site.pem"}, stdout=subprocess.PIPE, text=True))
        stack.callback(process.terminate)
        return process

    certificate = "req -x509 -newkey rsa:2048 -nodes -subj /CN=console -keyout site.key -out site.pem"
    certificate += " -addext subjectAltName=IP:127.0.0.1,DNS:localhost -addext basicConstraints=CA:FALSE"
    subprocess.run(["openssl", *certificate.split()], check=True, capture_output=True)
    provider = serve("node", PROVIDER_SCRIPT, str(PROVIDER_PORT), CONSOLE, sys.argv[2])
    assert any("is ready" in line for line in serve(PROGRAM, "dev", "--data", "cluster", "--log", "error", "--base-port", str(NODE_PORT)).stdout)
    dancu("policy", "apply", SAMPLE_POLICIES)
    apply(POLICY)
    name = dict(zip(("family", "middle", "given"), NAME.split()))
    person = {"personal_id": PERSON, "birth_date": "1940-05-17", "gender": "female", "birth_name": name}
    dancu("person", "create", json.dumps({**person, "permanent_residence": {"unit_code": "00070", "unit_edition": "v34"}}))
    dancu("certs", "issue", "--folder", "cluster/certs", "agency", "CONSOLE.01")
    pathlib.Path("secret").write_text("secret of the test\n")
    files = "--tls cluster/certs/clients/agency-CONSOLE.01 --certificate site.pem --key site.key --client-secret-file secret"
    console = serve(PROGRAM, "console", "-e", ENDPOINT, "--url", CONSOLE, "--listen", f"127.0.0.1:{CONSOLE_PORT}", *files.split())
    assert CONSOLE in console.stdout.readline()
    return provider


def sign_in(playwright, subject):
    browser = playwright.chromium.launch(executable_path=os.environ["DANCU_CHROMIUM"], args=["--no-sandbox"])
    page = browser.new_context(ignore_https_errors=True, locale="en").new_page()
    page.goto(CONSOLE)
    page.fill("[name=login]", subject)
    page.fill("[name=password]", "any")
    press(page, "Sign-in")
    press(page, "Continue")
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


def record_death(clerk, chief, stranger):
    search(clerk)
    inspect(clerk, "record", NAME)
    clerk.get_by_text("Record an event").click()
    press(clerk, "Record a death")
    clerk.fill("#on-0", "01/06/2026")
    # The form must survive the detour to the provider.
    until("the token is due", lambda: clerk.request.get(f"{CONSOLE}/register").status == 401)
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


def rotate_key(provider, page):
    assert get(f"{CONSOLE}/status")
    provider.send_signal(signal.SIGUSR2)
    until("the console reports the new key", lambda: not get(f"{CONSOLE}/status"))
    desk(page)
    inspect(page, "new-key", "has a new key")
    apply(POLICY)
    until("the console is well again", lambda: get(f"{CONSOLE}/status"))


def leave_unattended(page):
    page.clock.install()
    desk(page)
    shows(page, NAME)
    expect(page.locator("#idle")).to_be_hidden()
    page.clock.fast_forward("31:00")
    expect(page.locator("#idle")).to_be_visible()
    assert NAME not in page.content()


def lose_access(chief, stranger):
    forged = chief.request.post(f"{CONSOLE}/sign-out", headers={"origin": PROVIDER})
    assert forged.status == 403 and chief.request.get(CONSOLE).ok
    press(chief, "Sign out")
    inspect(chief, "signed-out", "You are signed out")
    assert chief.request.get(CONSOLE).status == 401
    chief.get_by_role("link", name="Sign in").click()
    expect(chief.locator("[name=password]")).to_be_visible()

    apply(POLICY.replace(STRANGER, ""))
    stranger.goto(CONSOLE)
    shows(stranger, "no longer accepts this sign-in")


def main():
    FOLDER.mkdir(parents=True, exist_ok=True)
    expect.set_options(timeout=30_000)
    with tempfile.TemporaryDirectory() as directory, contextlib.ExitStack() as stack, sync_playwright() as playwright:
        os.chdir(directory)
        provider = start(stack)
        clerk, chief, stranger = (sign_in(playwright, subject) for subject in ("clerk", "chief", "stranger"))
        record_death(clerk, chief, stranger)
        rotate_key(provider, clerk)
        leave_unattended(clerk)
        lose_access(chief, stranger)
        inspect(sign_in(playwright, "nobody"), "unlisted", "your account is nobody")
    print("hosted: sign-in, approval, renewal, key rotation, sign-out and revocation work", file=sys.stderr)


if __name__ == "__main__":
    main()
