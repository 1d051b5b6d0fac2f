// The view of one service: its incidents, its traffic, its endpoints, and its last failures and changes.

import { changeItem } from "./changes.js";
import { byID, el, fill, keyed, pill, put } from "./dom.js";
import { isDrained } from "./drains.js";
import { isOut, reasonOf, regionOf, toneOf, wordOf } from "./endpointstate.js";
import { byName, millis, percent, rate, several } from "./format.js";
import { faultOf, hangingText } from "./gridcells.js";
import { isFailing } from "./harm.js";
import { linkTo } from "./links.js";
import { Panel, rowsIn } from "./panel.js";
import { incidentList, isHarmed } from "./problems.js";
import { latestRequests, missingFrom, requestKey } from "./requestrow.js";
import { requestsLink } from "./requests.js";
import { changesOf, concerns, scopeOf } from "./servicescope.js";
import { get } from "./stream.js";

const failuresShown = 10;
const changesShown = 5;
const routesSearched = 4; // each search asks all nodes

let table;
let history = [];
let status;
let traffic;
let diagnosis;
let loaded; // the result of load, or { error }

export const panel = new Panel("service", { load, show });

const updateIncidents = incidentList(byID("service-incidents"));
const updateRegions = rowsIn("service-regions", ["", "n", "n", "fold"], (r) => r.region, changeRegion);
const updateRoutes = rowsIn("service-routes", ["", "n", "n", "n", "n"], (r) => r.route, changeRoute);
const updateEndpoints = rowsIn("service-endpoints", ["rule", "", "", "n", "n", "n", "fold"], (e) => `${e.upstream} ${e.url} ${e.region}`, changeEndpoint);
const updateFailures = latestRequests("service-failures", (r) => [["n", millis(r.duration_ms)], ["", r.attempts.at(-1)?.endpoint]]);
const updateChanges = keyed(byID("service-changes"), (c) => `${panel.name} ${c.id}`, (c) => changeItem(c, c.id), () => {});

export function showTable(now, changes) {
  table = now;
  history = changes;
  draw();
  panel.reload();
}

export function showStatus(now) {
  status = now;
  draw();
}

export function showTraffic(now) {
  traffic = now;
  draw();
}

export function showDoctor(now) {
  diagnosis = now;
  draw();
}

function show(now) {
  loaded = now;
  draw();
}

async function load(name) {
  const scope = table && scopeOf(name, table);
  if (!scope) return undefined;
  // A request that fails before it is forwarded has a route, but no upstream. The upstream covers the other routes.
  const routes = routeRates(scope.routes).slice(0, routesSearched).map(({ route }) => ({ route }));
  const coversAll = routes.length === scope.routes.length && scope.shared.length === 0;
  const searches = coversAll ? routes : [...routes, { upstream: scope.upstreams[0] }];
  const search = (conditions) => get(`/v1/requests?${new URLSearchParams({ ...conditions, status: "failed", mesh: 1, limit: failuresShown })}`);
  const query = new URLSearchParams([["mesh", 1], ...scope.upstreams.map((upstream) => ["upstream", upstream])]);
  const none = { endpoints: [], unanswered: [] };
  const [rates, ...lists] = await Promise.all([scope.upstreams.length > 0 ? get(`/v1/traffic/endpoints?${query}`) : none, ...searches.map(search)]);
  const end = (r) => Date.parse(r.time) + r.duration_ms;
  const failures = [...new Map(lists.flatMap((list) => list.requests).map((r) => [requestKey(r), r])).values()].sort((a, b) => end(b) - end(a));
  return { endpoints: rates.endpoints, failures: failures.slice(0, failuresShown), missing: missingFrom(rates, ...lists) };
}

function draw() {
  if (panel.name === undefined) return;
  const scope = table && scopeOf(panel.name, table);
  const isReady = Boolean(scope && status && traffic);
  byID("service-body").hidden = !isReady;
  put(byID("service-about"), isReady ? `${teamsOf(scope)}rates of the whole mesh in the last 10 s` : "");
  if (!isReady) {
    const isUnknown = table ? !scope : status?.routes.version === 0;
    panel.say(isUnknown ? "The route table has no such service." : "loading…", isUnknown ? "warn" : "soft");
    return;
  }
  drawIncidents(scope);
  drawTraffic(scope);
  drawEndpoints(scope);
  drawFailures(scope);
  const changes = changesOf(history, scope).slice(0, changesShown);
  updateChanges(changes);
  put(byID("service-changes-rest"), changes.length === 0 ? "The history has no change of this service." : "");
}

// teamsOf names the owners of a service's routes, at the start of a line.
function teamsOf({ routes, shared }) {
  const own = (table.routes ?? []).filter((r) => r.team && [...routes, ...shared].includes(r.name));
  return [...new Set(own.map((r) => `team ${r.team} · `))].join("");
}

function drawIncidents(scope) {
  const all = diagnosis?.incidents ?? [];
  const incidents = all.filter((incident) => concerns(incident, scope));
  updateIncidents(incidents, diagnosis?.nodes.length);
  const isCut = all.at(-1)?.code === "more";
  if (isHarmed(panel.name) && !incidents.some((incident) => incident.state === "harming")) panel.say("Requests fail or hang. The doctor has not named the cause yet.", "bad");
  else if (!diagnosis || incidents.length > 0) panel.say("");
  else if (isCut) panel.say("No incident names this service, but the doctor has left out the least harmful incidents.", "warn");
  else panel.say("No incident concerns this service.", "soft");
}

// routeRates returns the traffic of some routes, those with the most errors first.
function routeRates(names) {
  const rates = new Map(traffic?.routes.map((r) => [r.route, r]));
  return names.map((route) => rates.get(route) ?? { route, rps: 0, errors: 0 }).sort((a, b) => b.errors - a.errors || byName(a.route, b.route));
}

function drawTraffic({ upstreams, routes, shared }) {
  const counted = routes.length > 0 ? routes : shared;
  const upstream = upstreams.length === 1 ? status.upstreams.find((u) => u.name === upstreams[0]) : undefined;
  updateRegions(traffic.regions.map(({ region, routes: all = [] }) => {
    const used = all.filter((r) => counted.includes(r.route));
    const sum = (field) => used.reduce((total, r) => total + (r[field] ?? 0), 0);
    const drained = isDrained(region) || upstreams.some((name) => isDrained(region, name));
    return { region, rps: sum("rps"), errors: sum("errors"), notes: [sum("hanging") > 0 && hangingText(sum("hanging")), drained && "drained", faultOf(upstream, region)?.about] };
  }));
  const origin = routes.length === 0 && shared.length > 0 ? "These are the figures of the shared routes." : "";
  put(byID("service-regions-rest"), `${origin} ${missingFrom(traffic)}`.trim());
  updateRoutes(routeRates([...routes, ...shared]).map((r) => ({ ...r, isShared: shared.includes(r.route) })));
  const note = shared.length > 0 ? "The figures of a shared route include its other upstreams." : "";
  put(byID("service-routes-rest"), routes.length + shared.length === 0 ? "No route sends its requests to this upstream." : note);
}

function changeRates(cells, { rps, errors }) {
  put(cells[1], rate(rps));
  put(cells[2], rps > 0 ? percent(errors / rps) : "–", isFailing(errors, rps, traffic.seconds) ? "n bad" : "n");
}

function changeRegion(cells, r) {
  put(cells[0], r.region);
  changeRates(cells, r);
  put(cells[3], r.notes.filter(Boolean).join(" · "), "fold warn");
}

function changeRoute(cells, r) {
  fill(cells[0], r.isShared, () => [linkTo("route", r.route), r.isShared ? el("span", { class: "soft" }, " shared") : ""]);
  changeRates(cells, r);
  put(cells[3], millis(r.p50_ms));
  put(cells[4], millis(r.p99_ms));
}

function drawEndpoints(scope) {
  const ratesOf = (upstream, e) => loaded?.endpoints?.find((r) => r.upstream === upstream && r.url === e.url && r.region === e.region);
  const upstreams = status.upstreams.filter((u) => scope.upstreams.includes(u.name));
  const namesUpstream = upstreams.length > 1;
  const endpoints = upstreams.flatMap((u) => u.endpoints.map((e) => ({ ...e, upstream: u.name, namesUpstream, rates: ratesOf(u.name, e) })));
  updateEndpoints(endpoints.sort((a, b) => isOut(b) - isOut(a) || byName(a.region, b.region) || byName(a.url, b.url)));
  put(byID("service-endpoints-rest"), endpoints.length === 0 ? "There are no endpoints." : "");
}

function changeEndpoint(cells, e) {
  const { rps = 0, errors = 0, latency_ms: latency } = e.rates ?? {};
  put(cells[0], e.url);
  put(cells[1], regionOf(e));
  pill(cells[2], wordOf(e, e.rates), toneOf(e, e.rates));
  put(cells[3], loaded?.endpoints ? rate(rps) : "–");
  put(cells[4], loaded?.endpoints ? rate(errors) : "–", isFailing(errors, rps) ? "n bad" : "n");
  put(cells[5], millis(latency || undefined));
  put(cells[6], [e.namesUpstream && `upstream ${e.upstream}`, e.rates?.hanging > 0 && `${several(e.rates.hanging, "request")} waiting`, reasonOf(e)].filter(Boolean).join(" · "), isOut(e) ? "fold" : "fold soft");
}

function drawFailures({ upstreams, routes }) {
  const { failures = [], missing = "", error } = loaded ?? {};
  updateFailures(failures);
  const conditions = routes.length === 1 ? { route: routes[0] } : { upstream: upstreams[0] };
  const none = error?.message ?? (loaded ? "No failed request is on record." : "loading…");
  const link = () => requestsLink({ ...conditions, status: "failed" }, "this service", "List more failed requests");
  fill(byID("service-failures-rest"), `${panel.name} ${failures.length > 0} ${none} ${missing}`, () => [failures.length > 0 ? link() : none, ` ${missing}`]);
}
