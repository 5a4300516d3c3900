#!/usr/bin/env python3
"""Works through a clerk's pages in Chromium, with Back, Forward, reload and the language switch.

Usage: desk.py ADDRESS COOKIE WIFE

Finds the married woman called WIFE, prints her extract and records her divorce. Each page is also checked as in look.py, and its
screenshot is saved in $DANCU_SCREENSHOTS/desk.
"""

import os
import pathlib
import sys

from look import WIDTHS, serious, wide
from playwright.sync_api import expect, sync_playwright

FOLDER = pathlib.Path(os.environ["DANCU_SCREENSHOTS"]) / "desk"
AXE = pathlib.Path(os.environ["DANCU_AXE"]).read_text()


def press(page, name):
    """Presses a button, and waits for the next page."""
    with page.expect_navigation():
        page.get_by_role("button", name=name).first.click()


def shows(page, text):
    expect(page.locator("main")).to_contain_text(text)


def inspect(page, name, text):
    """Checks that a page shows a text, also after Back, Forward and a reload, and that it is accessible."""
    shows(page, text)
    page.go_back()
    expect(page.locator("main")).not_to_contain_text("This page has expired")
    page.go_forward()
    shows(page, text)
    page.reload()
    shows(page, text)
    page.evaluate(AXE)
    for width in WIDTHS:
        page.set_viewport_size({"width": width, "height": 900})
        page.screenshot(path=FOLDER / f"{name}-{width}.png", full_page=True)
        problems = list(serious(page))
        assert not problems and wide(page) <= 0, f"{name} at {width}: {wide(page)} pixels too wide, {problems}"


def find(page, address, wife):
    page.goto(f"{address}/register")
    page.fill("#name-0", wife)
    press(page, "Find")
    inspect(page, "search", "People found")
    page.go_back()
    expect(page.locator("#name-0")).to_have_value(wife)
    page.go_forward()
    press(page, wife)
    inspect(page, "record", "Documents")
    press(page, "What changed")
    inspect(page, "history", "marriage")
    page.go_back()


def extract(page):
    press(page, "Print an extract")
    page.fill("#office-0", "UBND phường Hoàn Kiếm")
    page.get_by_label("Extract of marriage data").check()
    press(page, "Issue the extract")
    inspect(page, "extract", "UBND phường Hoàn Kiếm")
    page.pdf(path=FOLDER / "extract.pdf", format="A4")
    press(page, "Back to the record")


def divorce(page):
    page.get_by_text("Record an event").click()
    press(page, "Record a divorce")
    press(page, "Check")
    expect(page.locator(".summary")).to_be_focused()
    inspect(page, "form-with-errors", "There is a problem")
    page.locator(".summary a").click()
    expect(page.locator("#on-0")).to_be_focused()
    with page.expect_response("**/keep"):
        page.fill("#on-0", "31/01/2024")
    for language in ("Tiếng Việt", "English"):
        with page.expect_navigation():
            page.get_by_role("link", name=language).click()
        expect(page.locator("#on-0")).to_have_value("31/01/2024")
    with page.expect_navigation():
        page.press("#on-0", "Enter")
    inspect(page, "check", "rules allow this event")
    press(page, "Record it")
    inspect(page, "result", "This is recorded.")
    for _ in ("confirmation page", "form"):
        page.go_back()
        shows(page, "cannot be sent again")
    expect(page.locator("#on-0")).to_have_value("31/01/2024")


def main():
    address, cookie, wife = sys.argv[1:]
    FOLDER.mkdir(parents=True, exist_ok=True)
    name, value = cookie.split("=", 1)
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=os.environ["DANCU_CHROMIUM"], args=["--no-sandbox"])
        # The content security policy would block axe.
        context = browser.new_context(bypass_csp=True)
        cookies = {name: value, "dancu-language": "en"}
        context.add_cookies([{"name": name, "value": value, "url": address} for name, value in cookies.items()])
        page = context.new_page()
        find(page, address, wife)
        extract(page)
        divorce(page)
        browser.close()
    print("desk: Back, Forward, reload and the language switch work", file=sys.stderr)


if __name__ == "__main__":
    main()
