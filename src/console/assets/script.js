// Renews a page while somebody looks at it, and offers to print one that is made for paper. Everything else works without this script.
"use strict";

const page = document.getElementById("content");
const gone = document.getElementById("gone");

// Seconds until the next renewal, as the latest answer has it; 0 for none.
let seconds = Number(document.body.dataset.renewedAfter);

// A person who uses the page is not interrupted: no renewal while an element has the focus or text is selected.
function isUsed() {
  const focused = document.activeElement;
  const selected = window.getSelection();
  return (focused && focused !== document.body && page.contains(focused) && focused !== page) || (selected && !selected.isCollapsed);
}

async function renew() {
  if (document.hidden || isUsed()) return;
  try {
    const answer = await fetch(location.href, { headers: { accept: "text/html" } });
    gone.hidden = answer.ok;
    if (!answer.ok) return;
    const whole = new DOMParser().parseFromString(await answer.text(), "text/html");
    const next = whole.getElementById("content");
    seconds = Number(whole.body.dataset.renewedAfter);
    // What the reader has opened stays open.
    for (const open of page.querySelectorAll("details[open][id]")) {
      next.querySelector(`#${CSS.escape(open.id)}`)?.setAttribute("open", "");
    }
    const scrolled = [...page.querySelectorAll("[data-scrolls]")].map((box) => box.scrollLeft);
    page.dataset.state = next.dataset.state;
    page.replaceChildren(...next.childNodes);
    page.querySelectorAll("[data-scrolls]").forEach((box, place) => { box.scrollLeft = scrolled[place] ?? 0; });
  } catch {
    gone.hidden = false;
  }
}

function plan() {
  if (seconds > 0) setTimeout(() => renew().then(plan), seconds * 1000);
}

plan();

// On a narrow screen the menu scrolls. The present page is in sight.
document.querySelector("nav [aria-current]")?.scrollIntoView({ block: "nearest", inline: "center" });

// A page for a citizen is opened to be printed.
if (document.body.dataset.prints) window.print();
