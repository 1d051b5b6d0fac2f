// The grid of services by regions, the worst first. It consists of short tables, so that a wide screen can show
// them side by side, and a phone always has the names of the regions in view.

import { hashOf } from "./address.js";
import { byID, el, fill, hint, keyed, put } from "./dom.js";
import { isDrained } from "./drains.js";
import { byName, count, several } from "./format.js";
import { cellOf, servicesOf } from "./gridcells.js";
import { linkTo } from "./links.js";
import { showHarmed } from "./problems.js";
import { requestsAddress } from "./requests.js";
import { isExactly, matches, onSearch, rowsOf, showRest } from "./search.js";
import { Order } from "./sorting.js";

const rowsPerTable = 10;
const severities = { bad: 4, warn: 3, drained: 2, good: 1, idle: 0, unknown: 0 };
const phone = matchMedia("(max-width: 44rem)"); // as in the style sheets

let services; // undefined until the route table has loaded
let upstreams = new Map();
let memberRegions = [];
let traffic;

const order = new Order("services", draw);
const update = keyed(byID("grid"), (table) => table.key, makeTable, (block, table) => block.updateRows(table.rows));
onSearch(draw);
phone.addEventListener("change", draw);

export function showTable(table) {
  services = servicesOf(table.routes ?? []);
  draw();
}

export function showStatus(status) {
  upstreams = new Map(status.upstreams.map((u) => [u.name, u]));
  draw();
}

export function showMembers(members) {
  memberRegions = members.map((m) => m.node.region).filter(Boolean);
  draw();
}

export function showTraffic(now) {
  traffic = now;
  draw();
}

function regionsNow() {
  const routes = new Map((traffic.regions ?? []).map((r) => [r.region, new Map((r.routes ?? []).map((one) => [one.route, one]))]));
  return [...new Set([...memberRegions, ...routes.keys()])].sort(byName).map((name) => ({ name, routes: routes.get(name) }));
}

function rowOfService(service, regions) {
  const cells = regions.map((region) => ({
    region: region.name,
    isDrained: service.upstream !== undefined && isDrained(region.name, service.upstream),
    ...cellOf(service, region, upstreams.get(service.upstream), traffic.seconds),
  }));
  const severity = Math.max(0, ...cells.map((cell) => Math.max(severities[cell.level], cell.isDrained ? severities.drained : 0)));
  const errors = severity >= severities.warn ? cells.reduce((sum, cell) => sum + cell.errors, 0) : 0;
  return { ...service, cells, severity, errors };
}

function draw() {
  if (!traffic || !services) return;
  const regions = regionsNow();
  const rows = new Map(services.map((service) => [service.key, rowOfService(service, regions)]));
  const ranks = order.ranks([...rows.keys()], (key) => [rows.get(key).errors]);
  const found = [...rows.values()].filter((row) => matches(row.name, ...row.routes));
  found.sort((a, b) => isExactly(b.name) - isExactly(a.name) || b.severity - a.severity || ranks.get(a.key) - ranks.get(b.key));
  const troubled = found.filter((row) => row.severity >= severities.warn).length;
  const shown = rowsOf(found.length, troubled, phone.matches ? rowsPerTable : 3 * rowsPerTable, "services");

  const columns = JSON.stringify(regions.map((r) => [r.name, !r.routes, isDrained(r.name)]));
  const tables = Map.groupBy(found.slice(0, shown), (_, i) => Math.floor(i / rowsPerTable));
  byID("grid").style.setProperty("--regions", regions.length);
  byID("grid").style.setProperty("--name", Math.max(0, ...services.map((service) => service.name.length)));
  update([...tables].map(([i, some]) => ({ key: `${i} ${columns}`, regions, rows: some })));

  const harmed = [...rows.values()].filter((row) => row.severity === severities.bad).map((row) => row.name);
  const failing = harmed.length;
  showHarmed(harmed);
  const summary = `${several(rows.size, "service")}${failing > 0 ? `, ${count(failing)} failing` : ""}`;
  put(byID("services-count"), `${summary} · success rate for each region's clients in the last 10 s`);
  byID("services-legend").hidden = shown === 0;
  showRest("services", shown, found.length, rows.size, "no route has an upstream");
}

function makeTable({ regions }) {
  const notesOf = (r) => [isDrained(r.name) && "drained", !r.routes && "no response"].filter(Boolean);
  const heads = regions.map((r) => el("th", { scope: "col" }, r.name, ...notesOf(r).map((note) => el("small", { class: "warn" }, note))));
  const body = el("tbody");
  const block = el("div", {}, el("table", {}, el("thead", {}, el("tr", {}, el("th", { scope: "col" }, "Service"), ...heads)), body));
  const makeRow = (row) => el("tr", {}, el("th", { scope: "row", title: row.name }, linkTo("service", row.name)), ...regions.map(() => el("td")));
  block.updateRows = keyed(body, (row) => row.key, makeRow, (tr, row) => row.cells.forEach((cell, i) => changeCell(tr.cells[i + 1], cell, row.name)));
  return block;
}

function changeCell(td, cell, name) {
  const address = cell.leadsToService ? hashOf({ service: name }) : cell.conditions && requestsAddress(cell.conditions);
  fill(td, Boolean(address), () => [el(address ? "a" : "span")]);
  const content = td.firstChild;
  fill(content, `${cell.text} ${cell.isDrained}`, () => [cell.text, cell.isDrained ? el("small", {}, "drained") : ""]);
  content.className = cell.level;
  hint(content, `${name} in ${cell.region}: ${cell.about}`);
  if (address) content.href = address;
}
