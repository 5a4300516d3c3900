#!/usr/bin/env python3
"""Checks console pages in Chromium at 1280 and 390 pixels, light and dark, in English and Vietnamese.

Usage: look.py ADDRESS COOKIE STATE PATH...

Saves a screenshot of each page in $DANCU_SCREENSHOTS, in a directory named after the state of the cluster. Fails if a page is wider
than the window, violates its content security policy, has a script error, or has a serious accessibility violation according to
axe ($DANCU_AXE is the path of its script).
"""

import os
import pathlib
import sys

from playwright.sync_api import sync_playwright

WIDTHS = (1280, 390)
SCHEMES = ("light", "dark")
LANGUAGES = ("en", "vi")


def wide(page):
    """By how many pixels a page exceeds the window."""
    return page.evaluate("document.documentElement.scrollWidth - document.documentElement.clientWidth")


def serious(page):
    """The serious violations that axe finds."""
    for finding in page.evaluate("axe.run()")["violations"]:
        if finding["impact"] in ("serious", "critical"):
            yield f"{finding['id']}: {finding['help']}: {finding['nodes'][0]['html'][:200]}"


def look(browser, address, cookie, folder, paths):
    """The problems of all pages."""
    problems = []
    name, value = cookie.split("=", 1)
    axe = pathlib.Path(os.environ["DANCU_AXE"]).read_text()

    def opened(language, **options):
        context = browser.new_context(**options)
        cookies = {name: value, "dancu-language": language}
        context.add_cookies([{"name": name, "value": value, "url": address} for name, value in cookies.items()])
        return context.new_page()

    # Load pages as a user would, so that a page that violates its content security policy reports it.
    page = opened("en")
    page.on("console", lambda told: told.type == "error" and problems.append(f"{page.url}: {told.text}"))
    page.on("pageerror", lambda error: problems.append(f"{page.url}: {error}"))
    for path in paths:
        page.goto(address + path)
    # The content security policy would also block axe.
    for language in LANGUAGES:
        page = opened(language, bypass_csp=True)
        for path in paths:
            page.goto(address + path)
            page.evaluate(axe)
            for width in WIDTHS:
                page.set_viewport_size({"width": width, "height": 900})
                for scheme in SCHEMES:
                    page.emulate_media(color_scheme=scheme)
                    view = f"{path.strip('/').replace('/', '-') or 'overview'}-{width}-{scheme}-{language}"
                    page.screenshot(path=folder / f"{view}.png", full_page=True)
                    problems += [f"{view}: {finding}" for finding in serious(page)]
                if wide(page) > 0:
                    problems.append(f"{path} at {width}, {language}: {wide(page)} pixels too wide")
    return problems


def main():
    address, cookie, state, *paths = sys.argv[1:]
    folder = pathlib.Path(os.environ["DANCU_SCREENSHOTS"]) / state
    folder.mkdir(parents=True, exist_ok=True)
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=os.environ["DANCU_CHROMIUM"], args=["--no-sandbox"])
        problems = look(browser, address, cookie, folder, paths)
        browser.close()
    print(f"{state}: {len(paths)} pages, {len(problems)} problems", file=sys.stderr)
    for problem in dict.fromkeys(problems):
        print(f"! {problem}", file=sys.stderr)
    sys.exit(1 if problems else 0)


if __name__ == "__main__":
    main()
