#!/usr/bin/env python3
"""Gives the sandbox's commune a morning's work, and saves its desk, a review and a checked list in $DANCU_SCREENSHOTS.

Usage: screenshots.py DANCU
"""

import contextlib
import datetime
import os
import pathlib
import shlex
import subprocess
import sys
import tempfile

from desk import press, shows
from playwright.sync_api import expect, sync_playwright

PROGRAM = pathlib.Path(sys.argv[1]).resolve()
PORT = 7621
CALLER = f"-e 127.0.0.1:{PORT} --basis law --tls sandbox/certs/clients"
CLERK, CHIEF = (f"{CALLER}/officer-UBND.00070+{role} --purpose civil-status" for role in ("clerk", "chief"))
BANK = f"{CALLER}/agency-BANK01 --purpose know-your-customer --in-procedure 2.002341"
TODAY = f"{datetime.date.today():%d/%m/%Y}"
WORK = (
    f"event birth --name 'Trần Bảo Ngọc' --born {TODAY} --gender female --mother 001190900001 --father 001088900002 --place 00070 {CLERK}",
    f"event death 001150900014 --on {TODAY} --propose --evidence 'Death notice of the hospital' {CLERK}",
    f"request report 001093900010 --fields birth_name --evidence 'His passport says Bùi Văn Năm' {BANK}",
)
LIST = """STT,Họ và tên,Ngày sinh,Số CCCD
1,Nguyễn Thị Thúy,17/05/1990,001190900001
2,Trần Văn Minh,29/02/1988,001088900002
3,Lê Văn Bình,19/08/1945,001045900004
4,Đặng Thị Lan,16/01/1995,001195900009
5,Bùi Văn Nam,27/07/1993,001093900010
6,Vũ Thị Hoa,20/10/1985,001185900008
"""


def serve(stack, command, ready):
    """Starts a server, and returns its first line that contains `ready`."""
    process = stack.enter_context(subprocess.Popen([PROGRAM, *shlex.split(command)], stdout=subprocess.PIPE, text=True))
    stack.callback(process.terminate)
    return next(line for line in process.stdout if ready in line).strip()


def save(page, name, text):
    shows(page, text)
    page.screenshot(path=pathlib.Path(os.environ["DANCU_SCREENSHOTS"]) / f"{name}.png", full_page=True)


def visit(page):
    save(page, "desk", "To approve")
    page.get_by_role("search").get_by_role("textbox").fill("001088900002")
    press(page, "Search")
    page.get_by_text("Record an event").click()
    press(page, "Record a death")
    page.fill("#on-0", TODAY)
    press(page, "Check")
    save(page, "review", "A second officer must approve")
    page.get_by_role("link", name="Lists").click()
    page.set_input_files("#list", {"name": "tro-cap.csv", "mimeType": "text/csv", "buffer": LIST.encode()})
    with page.expect_navigation():
        page.locator("main button").first.click()
    press(page, "Compare")
    save(page, "list", "Download")


def main():
    expect.set_options(timeout=30_000)
    with tempfile.TemporaryDirectory() as directory, contextlib.ExitStack() as stack, sync_playwright() as playwright:
        os.chdir(directory)
        serve(stack, f"dev --sample --data sandbox --log error --base-port {PORT}", "is ready")
        for command in WORK:
            subprocess.run([PROGRAM, *shlex.split(command)], check=True, stdout=subprocess.DEVNULL)
        browser = playwright.chromium.launch(executable_path=os.environ["DANCU_CHROMIUM"])
        page = browser.new_page(locale="en", viewport={"width": 1200, "height": 600})
        page.goto(serve(stack, f"console {CHIEF}", "http://"))
        visit(page)


if __name__ == "__main__":
    main()
