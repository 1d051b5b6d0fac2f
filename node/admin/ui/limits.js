// Limits of the whole mesh with the keys that use them most.

import { byID, el, fill, keyed, put, rowOf } from "./dom.js";
import { byName, count, rate, several } from "./format.js";
import { linkTo } from "./links.js";
import { requestsLink } from "./requests.js";
import { matches, onSearch, rowsOf, showRest } from "./search.js";

let limits = [];
let keyedLimits = new Set(); // the names of the limits that count each client separately
const update = keyed(byID("limits-body"), (l) => l.name, () => rowOf(["", "", "wide", "n", "n", "n", "rejected", "fold"]), change);
onSearch(draw);

export function showTable(table) {
  keyedLimits = new Set(table.limits?.filter((l) => l.key?.length > 0).map((l) => l.name));
  draw();
}

export function showLimits(now) {
  limits = now;
  draw();
}

// amountOf returns the rate and the concurrency of a limit, or an empty text if the page does not know the limit.
export function amountOf(name) {
  const l = limits.find((one) => one.name === name);
  return [l?.rate, l?.concurrency && `${count(l.concurrency)} concurrent`].filter(Boolean).join(", ");
}

function draw() {
  const found = limits.filter((l) => matches(l.name, l.rate, ...l.keys.map((k) => k.of ?? k.key), ...(l.rejected ?? []).map(subjectOf)));
  found.sort((a, b) => rejectedRate(b) - rejectedRate(a) || b.refused - a.refused || byName(a.name, b.name));
  const shown = rowsOf(found.length, found.filter((l) => l.rejected).length, 25, "limits");
  update(found.slice(0, shown));
  put(byID("limits-count"), several(limits.length, "limit"));
  showRest("limits", shown, found.length, limits.length, "no limits");
}

const isMonthly = (l) => l.rate.endsWith("/month");

function change(row, l) {
  const cells = row.cells;
  put(cells[0], l.name);
  const amounts = [l.rate, l.rate && !isMonthly(l) && `burst ${count(l.burst ?? 0)}`, l.cost && `cost ${l.cost}`, l.concurrency && `${count(l.concurrency)} concurrent`];
  const options = [l.weighted && "weighted", l.reserve_max_tokens && "reserves max_tokens", l.include_usage && "asks for usage"];
  put(cells[1], [...amounts, ...options].filter(Boolean).join(", "));
  put(cells[2], l.scope);
  put(cells[3], count(l.tracked));
  put(cells[4], count(l.allowed));
  put(cells[5], count(l.refused), l.refused > 0 ? "n warn" : "n");
  fill(cells[6], JSON.stringify(l.rejected ?? []), () => (l.rejected ?? []).slice(0, 5).map(rejectedLine));
  fill(cells[7], JSON.stringify([l.keys, clientOf(l, {})]), () => usersOf(l, cells[7]));
}

const subjectOf = (c) => (c.tenant ? `tenant=${c.tenant}` : `client_ip=${c.client_ip}`);

const rejectedRate = (l) => (l.rejected ?? []).reduce((sum, c) => sum + c.rps, 0);

function rejectedLine(c) {
  const conditions = { ...(c.tenant ? { tenant: c.tenant } : { client: c.client_ip }), status: 429 };
  return el("p", {}, el("strong", {}, ...(c.tenant ? ["tenant=", linkTo("tenant", c.tenant)] : [subjectOf(c)])), ` ${rate(c.rps)}/s`, requestsLink(conditions, subjectOf(c), several(c.requests, "request")));
}

// A node knows a client only by a hash if another node has served it.
function clientOf(l, k) {
  if (k.of) return k.of;
  if (keyedLimits.has(l.name.split("@")[0])) return "unknown client";
  return k.kind === "concurrency" ? "concurrent requests" : "all requests";
}

const nameOf = (l, k) => (k.region ? `${clientOf(l, k)} in ${k.region}` : clientOf(l, k));

const useOf = (k, user) => (k.kind === "concurrency" ? user.demand : user.rate);

function line(l, k) {
  if (l.cost || (isMonthly(l) && k.kind === "rate")) return ` ${count(k.used ?? 0)} used`;
  const unit = k.kind === "concurrency" ? "in flight" : "requests/s";
  const users = (k.users ?? []).filter((u) => useOf(k, u) > 0).map((u) => `${u.node || "?"} ${rate(useOf(k, u))}`);
  const parts = [`${rate(k.kind === "concurrency" ? k.admitted : k.rate)} ${unit}`];
  if (users.length > 0) parts.push(`by node: ${users.join(", ")}`);
  return ` ${parts.join(" · ")}`;
}

function entry(tag, l, k) {
  const node = el(tag, {}, el("strong", {}, nameOf(l, k)), el("span", { class: "soft" }, line(l, k)));
  if (k.mode !== "normal") node.append(" ", el("span", { class: "pill warn" }, k.mode), " ", el("span", {}, k.why ?? ""));
  return node;
}

function usersOf(l, cell) {
  if (l.keys.length === 0) return [el("span", { class: "soft" }, "not in use")];
  if (l.keys.length === 1) return [entry("span", l, l.keys[0])];
  const open = cell.querySelector("details")?.open ?? false;
  const [first, ...rest] = l.keys;
  return [el("details", { class: "keys", open }, el("summary", {}, entry("span", l, first)), el("ol", {}, ...rest.map((k) => entry("li", l, k))))];
}
