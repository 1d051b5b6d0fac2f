// Routes with their rules and requests, the worst first.

import { byID, el, fill, keyed, put, rowOf } from "./dom.js";
import { detailsRow, Expander } from "./expand.js";
import { bytes, millis, percent, rate, several } from "./format.js";
import { linkTo, permalink } from "./links.js";
import { hasTLS } from "./listeners.js";
import { past } from "./past.js";
import { requestsLink } from "./requests.js";
import { partsOfRule, ruleOf } from "./rules.js";
import { isExactly, matches, onSearch, rowsOf, showRest } from "./search.js";
import { readable, settingsOf } from "./settings.js";
import { isSuspect, notable, Order } from "./sorting.js";

const classes = ["", "fold rule", "marks", "n", "", "n", "n", "n", "n", "n wide"];

let rules = new Map(); // route -> its object in the route table
let hasTable = false;
let traffic = new Map(); // route -> its rates
let incomplete = false; // the node leaves out routes with few requests

const order = new Order("routes", draw);
const expander = new Expander(draw);
const update = keyed(byID("routes-body"), (item) => item.key, make, change);
onSearch(draw);
expander.followAddress("route");

export function showTable(table) {
  rules = new Map((table.routes ?? []).map((r) => [r.name, { route: r, text: readable(ruleOf(r)) }]));
  hasTable = true;
  order.refresh();
}

export function showTraffic(now) {
  const isFirst = traffic.size === 0;
  traffic = new Map(now.routes.map((r) => [r.route, r]));
  incomplete = now.other_routes > 0;
  if (isFirst) order.refresh();
  else draw();
}

// troubleOf returns the signs of trouble of a route, the most serious first. A few errors are normal.
function troubleOf(name) {
  const { rps = 0, errors = 0, status = {} } = traffic.get(name) ?? {};
  return [Number(isSuspect("route", name)), notable(errors, rps, 0.05), notable(status["4xx"], rps, 0.2)];
}

function sortKeys(name, column) {
  const now = traffic.get(name) ?? {};
  const keys = column === "worst" ? [...troubleOf(name), now.p50_ms, now.errors] : [column === "4xx" ? now.status?.["4xx"] : now[column]];
  return [...keys, now.rps].map((key) => key ?? 0);
}

function draw() {
  const names = [...new Set([...traffic.keys(), ...rules.keys()])];
  const ranks = order.ranks(names, sortKeys);
  const found = names.filter((name) => matches(name || "(no route)", rules.get(name)?.text, rules.get(name)?.route.team)).sort((a, b) => isExactly(b) - isExactly(a) || ranks.get(a) - ranks.get(b));
  const rows = rowsOf(found.length, found.filter((name) => troubleOf(name).some(Boolean)).length, 12, "routes");
  update(expander.items(found.slice(0, rows), (name) => name, (name) => [{ key: `details of ${name}`, row: name, details: true }]));
  put(byID("routes-count"), `${several(rules.size, "route")}, ${incomplete ? "the busiest" : traffic.size} with requests in the last 10 s`);
  showRest("routes", rows, found.length, names.length, "no routes");
}

function make({ row: name, details }) {
  if (!details) return rowOf(classes);
  return detailsRow(
    classes.length,
    el("div", { class: "definition" }),
    el("p", { class: "facts" }),
    past(`Requests of route ${name}`, `/v1/traffic/history?mesh=1&route=${encodeURIComponent(name)}`),
  );
}

function change(row, item) {
  const name = item.row;
  const now = traffic.get(name);
  if (item.details) {
    const route = rules.get(name)?.route;
    fill(row.querySelector(".definition"), route, () => (route ? [settingsOf(route)] : []));
    put(row.querySelector(".facts"), now ? factsOf(now) : "no requests in the last 10 s");
    return;
  }
  const cells = row.cells;
  const rule = rules.get(name);
  expander.head(cells[0], item, name || "(no route)", () => (name ? [permalink("route", name), requestsLink({ route: name }, `route ${name}`)] : [requestsLink({ error: "no_route" }, "no route")]));
  const text = rule?.text ?? withoutRule(name);
  fill(cells[1], text, () => (rule ? withLinks(rule.route) : [text]));
  const marks = rule ? marksOf(rule.route) : [];
  fill(cells[2], JSON.stringify(marks), () => marks.map(([word, title]) => el("span", { class: "pill", title }, word)));
  put(cells[3], now ? rate(now.rps) : incomplete ? "few" : "0");
  fill(cells[4], JSON.stringify(now ? shares(now) : []), () => (now ? [bar(now)] : []));
  put(cells[5], now ? rate(now.errors) : "–", notable(now?.errors, now?.rps, 0.05) ? "n bad" : "n");
  put(cells[6], now ? rate(now.status["4xx"]) : "–", notable(now?.status["4xx"], now?.rps, 0.2) ? "n warn" : "n");
  put(cells[7], now ? millis(now.p50_ms) : "–");
  put(cells[8], now ? millis(now.p99_ms) : "–");
  put(cells[9], now ? `${bytes(now.bytes_out)}/s` : "–");
}

// withoutRule describes a row that has requests, but no route in the table.
function withoutRule(name) {
  if (!name) return "requests that no route matches, or that are rejected before routing";
  return hasTable ? "deleted" : "";
}

// withLinks returns the rule of a route, with links to its upstreams.
function withLinks(route) {
  return partsOfRule(route).map((part) => (part.upstream ? linkTo("upstream", part.upstream) : readable(part)));
}

// marksOf returns the team of a route and what protects it, each as a word and an explanation.
function marksOf(route) {
  const methods = (route.auth ?? []).flatMap(Object.keys);
  return [
    route.team && [`team ${route.team}`, "The team that owns the route"],
    hasTLS(route) && ["TLS", "This node has a certificate for the route"],
    methods.length > 0 && ["auth", `Authentication: ${methods.join(route.satisfy === "all" ? " and " : " or ")}`],
    (route.allow || route.deny) && ["IP filter", "Clients are allowed or denied by their address"],
    route.limits?.length > 0 && ["limit", `Limits: ${route.limits.join(", ")}`],
  ].filter(Boolean);
}

const kinds = { "1xx": "ok", "2xx": "ok", "3xx": "moved", "4xx": "client", "5xx": "failed", none: "failed" };

// shares returns the statuses that occur, with their share in percent.
const shares = ({ rps, status }) =>
  Object.keys(kinds)
    .filter((name) => status[name] > 0)
    .map((name) => [name, Math.max(1, Math.round((100 * status[name]) / rps))]);

function bar(now) {
  const all = shares(now);
  const parts = all.map(([name, share]) => {
    const part = el("i", { class: kinds[name] });
    part.style.flexGrow = share;
    return part;
  });
  const text = all.map(([name, share]) => `${wordOf(name)} ${share} %`).join(", ");
  return el("span", { class: "shares", role: "img", "aria-label": text, title: text }, ...parts);
}

const wordOf = (status) => (status === "none" ? "no response" : status);

function factsOf(now) {
  const statuses = Object.entries(now.status).filter(([, n]) => n > 0);
  return [
    ...statuses.map(([name, n]) => `${wordOf(name)} ${rate(n)}/s (${percent(n / now.rps)})`),
    `p50 ${millis(now.p50_ms)}, p90 ${millis(now.p90_ms)}, p99 ${millis(now.p99_ms)}`,
    `${bytes(now.bytes_in)}/s received, ${bytes(now.bytes_out)}/s sent`,
  ].join(" · ");
}
