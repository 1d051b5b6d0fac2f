// Upstreams and their endpoints, those with problems first: as this node sees them, and the
// reports of nodes that see a problem.

import { actionButton } from "./actions.js";
import { byID, fill, keyed, pill, put, rowOf } from "./dom.js";
import { Expander } from "./expand.js";
import { byName, count, few, lasting, percent, several } from "./format.js";
import { onLink, permalink } from "./links.js";
import { drainEndpoint, undrainEndpoint } from "./rotation.js";
import { isExactly, matches, onSearch, rowsOf, searching, showRest } from "./search.js";

const classes = ["", "", "", "n", "n", "fold", "act"];
const openedAtMost = 12; // endpoints that need no click

let upstreams = [];
const expander = new Expander(draw);
const update = keyed(byID("upstreams-body"), (item) => item.key, (item) => rowOf(classes, item.endpoint ? "of" : ""), change);
onSearch(draw);
onLink("upstream", (name) => expander.open(`upstream ${name}`));

export function showStatus(status) {
  upstreams = status.upstreams;
  draw();
}

const isResting = (e) => e.state === "asleep" || e.state === "starting"; // until requests need it
const isStandby = (e) => e.state === "standby"; // a replica, which is meant to fail its strict health check
const isOut = (e) => !e.healthy && e.weight > 0 && !isResting(e) && !isStandby(e);
const hasProblem = (u) => u.refused > 0 || u.pending > 0 || u.endpoints.some((e) => isOut(e) || (e.verdicts && !isStandby(e)));

function draw() {
  const endpoints = upstreams.flatMap((u) => u.endpoints);
  const found = upstreams.filter((u) => matches(u.name, ...u.endpoints.flatMap((e) => [e.url, e.region, wordOf(e)])));
  found.sort((a, b) => isExactly(b.name) - isExactly(a.name) || hasProblem(b) - hasProblem(a) || byName(a.name, b.name));
  const shown = rowsOf(found.length, found.filter(hasProblem).length, 12);
  const isOpen = (u) => hasProblem(u) || searching() || endpoints.length <= openedAtMost || u.endpoints.some((e) => e.weight === 0);
  const endpointsOf = (u) => u.endpoints.map((e) => ({ key: `endpoint ${u.name} ${e.url} ${e.region}`, endpoint: e }));
  update(expander.items(found.slice(0, shown), (u) => `upstream ${u.name}`, endpointsOf, isOpen));
  const out = endpoints.filter(isOut).length;
  put(byID("upstreams-count"), `${several(upstreams.length, "upstream")}, ${several(endpoints.length, "endpoint")}${out > 0 ? `, ${count(out)} unhealthy` : ""}`, out > 0 ? "bad" : "soft");
  showRest("upstreams", shown, found.length, upstreams.length, "no upstreams");
}

function change(row, item) {
  if (item.endpoint) changeEndpoint(row.cells, item.endpoint);
  else changeUpstream(row.cells, item);
}

function changeUpstream(cells, item) {
  const u = item.row;
  const used = u.regions.filter((r) => r.share > 0);
  expander.head(cells[0], item, u.name, () => [permalink("upstream", u.name)]);
  put(cells[1], used.map((r) => (used.length > 1 ? `${r.region} ${percent(r.share)}` : r.region)).join(", "));
  pill(cells[2], ...stateOf(u.endpoints));
  put(cells[3], count(u.endpoints.reduce((sum, e) => sum + e.inflight, 0)));
  put(cells[5], [u.pending > 0 ? `${several(u.pending, "request")} waiting for a connection` : "", u.refused > 0 ? `${percent(u.refused)} rejected` : "", u.alone ? `cannot fail over: ${u.alone}` : ""].filter(Boolean).join(" · "), u.pending > 0 || u.refused > 0 ? "fold bad" : "fold soft");
}

// stateOf returns how many of an upstream's endpoints serve, and the class of that.
function stateOf(endpoints) {
  const used = endpoints.filter((e) => e.weight > 0);
  const out = used.filter(isOut).length;
  if (out > 0) return [out === used.length ? `all ${out} unhealthy` : `${out} of ${used.length} unhealthy`, "bad"];
  if (used.length > 0 && used.every(isResting)) return [used[0].state, "warn"];
  const standby = used.filter(isStandby).length;
  return [`${used.length - standby} healthy${standby > 0 ? `, ${standby} standby` : ""}`, used.length < endpoints.length || used.length === 0 ? "warn" : "good"];
}

function changeEndpoint(cells, e) {
  put(cells[0], e.url);
  put(cells[1], e.region || "all");
  pill(cells[2], wordOf(e), e.weight === 0 || isResting(e) ? "warn" : e.healthy || isStandby(e) ? "good" : "bad");
  put(cells[3], count(e.inflight));
  put(cells[4], e.weight);
  put(cells[5], reasonOf(e), `fold ${isOut(e) ? "" : "soft"}`);
  fill(cells[6], e.weight === 0, () => [e.weight === 0 ? actionButton("Undrain", () => undrainEndpoint(e.url), e.url) : actionButton("Drain", () => drainEndpoint(e.url), e.url)]);
}

const drainWord = (e) => (e.keeps_sessions ? "sessions only" : "drained");
const wordOf = (e) => (e.weight === 0 ? drainWord(e) : isResting(e) || isStandby(e) ? e.state : e.healthy ? "healthy" : "unhealthy");

// causeOf says why an endpoint is unhealthy, as the doctor does: without the node that has
// found it, since all are listed.
function causeOf({ state, reason = "" }) {
  const [, how, why] = /^(health check fails|breaker open) at [^:]+(?:: (.*))?$/s.exec(reason) ?? [];
  if (how === "health check fails") return why ?? how;
  const about = how ? why : reason;
  const word = how || state === "open" || state === "half_open" ? "its circuit breaker is open" : state;
  return about ? `${word} (${about})` : word;
}

function reasonOf(e) {
  const own = e.healthy || isResting(e) ? "" : `${causeOf(e)}${e.since ? ` for ${lasting(Date.now() - Date.parse(e.since))}` : ""}`;
  const nodes = (e.verdicts ?? []).map((v) => v.node);
  return [own, nodes.length > 0 ? `reported by ${few(nodes)}` : ""].filter(Boolean).join(" · ");
}
