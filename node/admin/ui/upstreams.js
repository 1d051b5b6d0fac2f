// Upstreams and their endpoints, the worst first: as this node sees them, and the
// reports of nodes that see a problem. The requests are those of the whole mesh.

import { actionButton } from "./actions.js";
import { byID, fill, hint, keyed, pill, put, rowOf } from "./dom.js";
import { failsRequests, isOut, isResting, isStandby, reasonOf, regionOf, toneOf, wordOf } from "./endpointstate.js";
import { EndpointTraffic } from "./endpointtraffic.js";
import { Expander } from "./expand.js";
import { showEndpoints } from "./figures.js";
import { byName, count, few, millis, moment, percent, rate, several } from "./format.js";
import { isFailing } from "./harm.js";
import { permalink } from "./links.js";
import { requestsLink } from "./requests.js";
import { drainEndpoint, undrainEndpoint } from "./rotation.js";
import { isExactly, matches, onSearch, rowsOf, searching, showRest } from "./search.js";
import { isSuspect, notable, Order } from "./sorting.js";

const classes = ["", "", "", "n", "n", "n", "n", "n wide", "n", "fold", "act"];
const openedAtMost = 12; // endpoints that need no click
const phone = matchMedia("(max-width: 44rem)"); // as in the style sheets

let upstreams = [];
let self; // the node that serves the page
const order = new Order("upstreams", draw);
const traffic = new EndpointTraffic((isFirst) => (isFirst ? order.refresh() : draw()));
const expander = new Expander(draw);
const update = keyed(byID("upstreams-body"), (item) => item.key, (item) => rowOf(classes, item.endpoint ? "of" : ""), change);
onSearch(draw);
phone.addEventListener("change", draw);
expander.followAddress("upstream", (name) => `upstream ${name}`);

export function showStatus(status) {
  upstreams = status.upstreams;
  self = status.node;
  draw();
}

const hasProblem = (u) => u.refused > 0 || u.pending > 0 || u.regions.some((r) => r.full || r.failing) || u.endpoints.some((e) => isOut(e) || (e.verdicts && !isStandby(e)));

// isHarmful reports whether requests for an upstream fail or are rejected, or none of its endpoints can take them.
function isHarmful(u) {
  const now = traffic.of(u.name);
  return u.trouble === "out_of_service" || u.trouble === "rejecting" || now?.hanging > 0 || isFailing(now?.errors, now?.rps);
}

// troubleOf returns the signs of trouble of an upstream, the most serious first. A few errors are normal.
function troubleOf(name) {
  const now = traffic.of(name);
  return [Number(isSuspect("upstream", name)), notable(now?.errors, now?.rps, 0.05)];
}

function sortKeys(name, column) {
  const now = traffic.of(name) ?? {};
  return (column === "worst" ? [...troubleOf(name), now.latency] : [now[column]]).map((key) => key ?? 0);
}

function draw() {
  const endpoints = upstreams.flatMap((u) => u.endpoints);
  const found = upstreams.filter((u) => matches(u.name, ...u.endpoints.flatMap((e) => [e.url, e.region, wordOf(e, traffic.of(u.name, e))])));
  const ranks = order.ranks(upstreams.map((u) => u.name), sortKeys);
  const comesFirst = (u) => (order.column === "worst" ? 2 * isHarmful(u) + hasProblem(u) : 0);
  found.sort((a, b) => isExactly(b.name) - isExactly(a.name) || comesFirst(b) - comesFirst(a) || ranks.get(a.name) - ranks.get(b.name));
  const shown = rowsOf(found.length, found.filter((u) => hasProblem(u) || troubleOf(u.name).some(Boolean)).length, 12, "upstreams");
  const isOpen = (u) => hasProblem(u) || isSuspect("upstream", u.name) || searching() || (endpoints.length <= openedAtMost && !phone.matches) || u.endpoints.some((e) => e.weight === 0);
  const endpointsOf = (u) => u.endpoints.map((e) => ({ key: `endpoint ${u.name} ${e.url} ${e.region}`, upstream: u.name, endpoint: e }));
  traffic.follow(found.slice(0, shown).map((u) => u.name));
  update(expander.items(found.slice(0, shown), (u) => `upstream ${u.name}`, endpointsOf, isOpen));
  const out = endpoints.filter(isOut).length;
  const failing = upstreams.flatMap((u) => u.endpoints.filter((e) => failsRequests(e, traffic.of(u.name, e)))).length;
  const faults = `${out > 0 ? `, ${count(out)} unhealthy` : ""}${failing > 0 ? `, ${count(failing)} failing` : ""}`;
  put(byID("upstreams-count"), `${several(upstreams.length, "upstream")}, ${several(endpoints.length, "endpoint")}${faults}`, faults ? "warn" : "soft");
  showEndpoints(upstreams, failing);
  const gaps = [traffic.unanswered.length > 0 ? `without the requests of ${few(traffic.unanswered)}` : "", traffic.incomplete ? "only the busiest endpoints are counted" : ""];
  if (traffic.oldSince) gaps.unshift(`the requests are those of ${moment(traffic.oldSince)}`);
  put(byID("upstreams-more"), gaps.filter(Boolean).join(" · "));
  showRest("upstreams", shown, found.length, upstreams.length, "no upstreams");
}

function change(row, item) {
  if (item.endpoint) changeEndpoint(row.cells, item);
  else changeUpstream(row.cells, item);
}

function changeUpstream(cells, item) {
  const u = item.row;
  expander.head(cells[0], item, u.name, () => [permalink("upstream", u.name), requestsLink({ upstream: u.name }, `upstream ${u.name}`)]);
  put(cells[1], few([...new Set(u.endpoints.map(regionOf))].sort(byName)));
  pill(cells[2], ...stateOf(u));
  changeTraffic(cells, traffic.of(u.name));
  put(cells[8], count(u.endpoints.reduce((sum, e) => sum + e.inflight, 0)));
  const notes = [
    detourOf(u),
    ...u.regions.filter((r) => r.reason).map((r) => `${r.region}${r.failing ? " is failing" : ""}: ${r.reason}`),
    u.pending > 0 ? `${several(u.pending, "request")} waiting for a connection` : "",
    u.refused > 0 ? `${percent(u.refused)} rejected` : "",
    u.alone ? `cannot fail over: ${u.alone}` : "",
  ];
  put(cells[9], notes.filter(Boolean).join(" · "), u.refused > 0 ? "fold bad" : u.pending > 0 || u.regions.some((r) => r.failing || r.full) ? "fold warn" : "fold soft");
}

// detourOf says where this node sends the requests of an upstream, if any of them leave its region.
function detourOf(u) {
  const used = u.regions.filter((r) => r.share > 0);
  if (used.every((r) => r.region === self.region)) return "";
  return `${self.name} sends its requests to ${used.map((r) => (used.length > 1 ? `${r.region} (${percent(r.share)})` : r.region)).join(", ")}`;
}

// changeTraffic shows the requests of an upstream or an endpoint. For an endpoint, whole is the traffic of its upstream.
function changeTraffic(cells, now, whole) {
  put(cells[4], now ? `${rate(now.rps)}${now.rps > 0 && whole ? ` (${percent(now.rps / whole.rps)})` : ""}` : "–");
  put(cells[5], now ? rate(now.errors) : "–", notable(now?.errors, now?.rps, 0.05) ? "n bad" : "n");
  put(cells[6], millis(now?.latency));
  put(cells[7], now ? count(now.requests) : "–");
  hint(cells[7], now ? several(now.failed, "error") : "");
}

// stateOf returns how many of an upstream's endpoints serve, and the class of that.
function stateOf({ name, endpoints }) {
  const used = endpoints.filter((e) => e.weight > 0);
  const out = used.filter(isOut).length;
  if (out > 0) return out === used.length ? [`all ${out} unhealthy`, "bad"] : [`${out} of ${used.length} unhealthy`, "warn"];
  const failing = used.filter((e) => failsRequests(e, traffic.of(name, e))).length;
  if (failing > 0) return [`${failing} of ${used.length} failing`, "bad"];
  if (used.length > 0 && used.every(isResting)) return [used[0].state, "warn"];
  const standby = used.filter(isStandby).length;
  return [`${used.length - standby} healthy${standby > 0 ? `, ${standby} standby` : ""}`, used.length < endpoints.length || used.length === 0 ? "warn" : "good"];
}

function changeEndpoint(cells, { upstream, endpoint: e }) {
  put(cells[0], e.url);
  put(cells[1], regionOf(e));
  pill(cells[2], wordOf(e, traffic.of(upstream, e)), toneOf(e, traffic.of(upstream, e)));
  put(cells[3], e.weight);
  changeTraffic(cells, traffic.of(upstream, e), traffic.of(upstream));
  put(cells[8], count(e.inflight));
  put(cells[9], reasonOf(e), `fold ${isOut(e) ? "" : "soft"}`);
  fill(cells[10], e.weight === 0, () => [e.weight === 0 ? actionButton("Undrain", () => undrainEndpoint(e.url), e.url) : actionButton("Drain", () => drainEndpoint(e.url), e.url)]);
}
