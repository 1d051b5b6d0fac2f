// The timeline of one request on all nodes.

import { address, go, view, visit } from "./address.js";
import { byID, el, put } from "./dom.js";
import { clock, count, millis } from "./format.js";
import { searching, searchText } from "./search.js";
import { isTenant, searchNow } from "./storedtenants.js";
import { get } from "./stream.js";

const body = byID("request-body");
let latest = 0; // number of the last search: slower results of older ones are ignored

// Enter opens the tenant with that name, or leads to what the search has found, or else traces the text as a request id.
byID("search").addEventListener("submit", async (event) => {
  event.preventDefault();
  const text = searchText();
  if (!searching()) return;
  await searchNow();
  if (text !== searchText()) return;
  const found = [...document.querySelectorAll("main > section[data-found='true']")].find((list) => list.checkVisibility());
  if (isTenant(text)) visit({ tenant: text });
  else if (found) found.scrollIntoView({ block: "start" });
  else traceText();
});
byID("search-trace").addEventListener("click", traceText);

// The trace takes the place of the search in the history, because the lists have no request ids.
function traceText() {
  const id = searchText();
  if (!id) return;
  const others = { ...address(), search: undefined, route: undefined, upstream: undefined, section: undefined };
  go({ ...others, request: id }, { replace: address().search !== undefined, again: ["request"] });
}

view("request", load);

async function load(id) {
  const mine = ++latest;
  if (id === undefined) return;
  show(el("p", { class: "soft" }, "searching on all nodes…"));
  put(byID("request-title"), `Request ${id}`);
  try {
    const found = await get(`/v1/requests/${encodeURIComponent(id)}?mesh=1`);
    if (mine === latest) show(...timeline(found));
  } catch (error) {
    if (mine === latest) show(el("p", { class: "bad" }, error.message));
  }
}

const show = (...nodes) => body.replaceChildren(...nodes);

function timeline(found) {
  const whole = Math.max(...found.seen.map((s) => s.duration_ms), 0.001);
  const parts = found.seen.map((s) => hop(s, whole));
  for (const u of found.unanswered) parts.push(el("p", { class: "warn" }, `${u.node} did not respond: ${u.reason}`));
  return parts;
}

function hop(s, whole) {
  const facts = [
    s.via ? `forwarded by ${s.via} (${s.via_region}) for client ${s.client_ip}` : `from ${s.client_ip}, ${s.protocol}, listener ${s.listener}`,
    s.route ? `route ${s.route} (version ${s.routes_version})` : "no route",
    s.cache && `cache ${s.cache}`,
    s.upstream && `upstream ${s.upstream}`,
    s.tenant && `tenant ${s.tenant}`,
    s.key_name && `key ${s.key_name}${s.key_expired ? " (expired)" : ""}`,
    s.priority && `priority ${s.priority}`,
    s.limit && `rejected by limit ${s.limit}`,
    s.trace_id && `trace ${s.trace_id}`,
  ].filter(Boolean);
  const tone = s.failed ? "bad" : s.error ? "warn" : "good";
  const response = [s.status ? `response ${s.status}` : "no response sent", `${count(s.bytes_out)} bytes`];
  const connection = s.status === 200 ? ["connection closed", `${count(s.bytes_in)} bytes in`, `${count(s.bytes_out)} bytes out`] : ["connection refused"];
  const end = [...(s.protocol === "TCP" ? connection : response), s.error, s.detail].filter(Boolean).join(" · ");
  return el(
    "div",
    { class: s.via ? "hop inner" : "hop" },
    el("h3", {}, `${s.node} (${s.region}) · ${s.method} ${s.host}${s.path}`),
    el("p", { class: "soft" }, `${clock(s.time)} · ${facts.join(" · ")}`),
    ...s.attempts.map((a, i) => attempt(a, i, whole, s)),
    el("div", { class: "try" }, el("span", { class: tone }, end), track(0, s.duration_ms, whole, s.failed), el("span", {}, millis(s.duration_ms))),
  );
}

// attempt shows an attempt of the request s. If the endpoint has responded or the client has left, the attempt is as
// good as the request, unless its response was discarded for a retry.
function attempt(a, i, whole, s) {
  const isBroken = !["ok", "canceled", "abandoned"].includes(a.outcome);
  const isRetried = a.outcome === "ok" && a.status >= 500 && a !== s.attempts.at(-1);
  const failed = isBroken || isRetried || (s.failed && a === s.attempts.at(-1));
  const word = a.outcome === "ok" && a.status >= 400 ? "status" : a.outcome; // "ok" only means that the endpoint has responded
  const outcome = `${word}${a.status && a.status !== 101 ? ` ${a.status}` : ""}`;
  return el(
    "div",
    { class: "try" },
    el("span", {}, `attempt ${i + 1} `, el("code", {}, a.endpoint), ` ${a.region} `, el("span", { class: failed ? "bad" : "soft" }, outcome)),
    track(a.after_ms, a.duration_ms, whole, failed),
    el("span", {}, `+${millis(a.after_ms)}, ${millis(a.duration_ms)}`),
  );
}

function track(after, length, whole, failed) {
  const bar = el("i", { class: failed ? "bad" : undefined });
  bar.style.left = `${Math.min(99, (100 * after) / whole)}%`;
  bar.style.width = `${Math.max(0, Math.min(100, (100 * length) / whole))}%`;
  return el("span", { class: "track", "aria-hidden": "true" }, bar);
}
