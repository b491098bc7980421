// SPDX-License-Identifier: Apache-2.0

// Keeps a page up to date: requests it again, and replaces the panels that have changed.

const interval = 1500;
const timeout = 20000;
const unreachable = "The ui command is not responding.";

const pause = document.getElementById("pause");
const banner = document.querySelector("#connection p");

// The HTML of each panel as the server last sent it.
const received = new Map([...document.querySelectorAll("[data-live]")].map((panel) => [panel.id, panel.innerHTML]));

let paused = false;
let updated = new Date();

function markStale(reason) {
  const text = reason ? `${reason} The page shows the state at ${updated.toLocaleTimeString()}.` : "";
  const message = banner.querySelector("[data-text]");

  // A screen reader announces every change.
  if (message.textContent !== text) message.textContent = text;
  banner.hidden = !reason;
}

// replace keeps the focus and the open sections. It waits while the user has selected text in the panel.
function replace(panel, fresh) {
  const selection = getSelection();
  if (!selection.isCollapsed && selection.containsNode(panel, true)) return false;

  const controls = () => [...panel.querySelectorAll("a, summary")];
  const twins = (href) => controls().filter((control) => control.getAttribute("href") === href);
  const href = document.activeElement.getAttribute("href");
  const position = twins(href).indexOf(document.activeElement);

  received.set(panel.id, fresh.innerHTML);
  for (const open of panel.querySelectorAll("details[id][open]")) fresh.querySelector(`#${open.id}`)?.setAttribute("open", "");
  panel.replaceChildren(...fresh.childNodes);
  twins(href)[position]?.focus({ preventScroll: true });

  return true;
}

async function update() {
  const response = await fetch(location.href, { signal: AbortSignal.timeout(timeout) });
  const page = new DOMParser().parseFromString(await response.text(), "text/html");
  const kind = page.querySelector("main")?.dataset.page;

  if (paused) return;
  if (!kind) return markStale(page.body.textContent.trim() || unreachable);

  // The object has appeared or was deleted.
  if (kind !== document.querySelector("main").dataset.page) return location.reload();

  let complete = true;

  for (const fresh of page.querySelectorAll("[data-live]")) {
    const panel = document.getElementById(fresh.id);
    if (panel && received.get(fresh.id) !== fresh.innerHTML) complete = replace(panel, fresh) && complete;
  }

  if (complete) updated = new Date();
  markStale(complete ? "" : "Updates wait while text is selected.");
}

async function loop() {
  if (!paused && !document.hidden) {
    await update().catch(() => markStale(unreachable));
  }

  setTimeout(loop, interval);
}

pause.hidden = false;
pause.addEventListener("click", () => {
  paused = !paused;
  pause.textContent = paused ? "Resume updates" : "Pause updates";
  if (paused) markStale("Updates are paused.");
});

// The server does not repeat a search of config values, because it could be for a secret.
for (const input of document.querySelectorAll("input[data-param]")) {
  input.value = new URLSearchParams(location.search).get(input.name) ?? "";
}

setTimeout(loop, interval / 3);
