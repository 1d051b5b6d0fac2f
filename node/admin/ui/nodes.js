// All nodes by region, those with problems first.

import { actionButton } from "./actions.js";
import { byID, el, fill, hint, keyed, pill, put, rowOf } from "./dom.js";
import { detailsRow, Expander } from "./expand.js";
import { byName, count, few, lasting, millis, moment, percent, rate, several, short } from "./format.js";
import { isFailing } from "./harm.js";
import { standing, stoppedNames } from "./member.js";
import { past } from "./past.js";
import { drainNode, undrainNode } from "./rotation.js";
import { matches, onSearch, rowsOf, showRest } from "./search.js";

const classes = ["", "", "", "n", "n", "n", "n", "", "wide", "wide", "act"];

let members = [];
let status;
let traffic = new Map();

const expander = new Expander(draw);
const update = keyed(byID("nodes-body"), (item) => item.key, make, change);
onSearch(draw);

export function showMembers(now) {
  members = now;
  draw();
}

export function showStatus(now) {
  status = now;
  draw();
}

export function showTraffic(now) {
  traffic = new Map(now.nodes.map((n) => [n.node, n]));
  draw();
}

const lagging = (m) => status?.drift.nodes.find((d) => d.name === m.node.name);

function concern(m) {
  const { isLost, level } = standing(m);
  if (isLost) return 0;
  if (level === "warn") return 1;
  return lagging(m) ? 2 : 3;
}

function draw() {
  const found = members.filter((m) => matches(m.node.name, m.node.region, m.node.zone, standing(m).word, m.address, m.node.version));
  found.sort((a, b) => concern(a) - concern(b) || byName(a.node.region, b.node.region) || byName(a.node.name, b.node.name));
  const rows = rowsOf(found.length, found.filter((m) => concern(m) < 3).length, 12, "nodes");
  update(expander.items(found.slice(0, rows), (m) => m.node.name, (m) => [{ key: `details of ${m.node.name}`, row: m, details: true }]));
  const stopped = stoppedNames().length > 0 ? ` · stopped: ${few(stoppedNames())}` : "";
  put(byID("nodes-count"), `${several(members.length, "node")} in ${several(new Set(members.map((m) => m.node.region)).size, "region")}${stopped}`);
  showRest("nodes", rows, found.length, members.length, "no nodes");
}

function make({ row: m, details }) {
  if (!details) return rowOf(classes);
  return detailsRow(classes.length, el("p", { class: "facts soft" }), past(`Requests of ${m.node.name}`, `/v1/traffic/history?node=${encodeURIComponent(m.node.name)}`));
}

function change(row, item) {
  if (item.details) changeDetails(row.querySelector(".facts"), item.row);
  else changeNode(row.cells, item);
}

function changeNode(cells, item) {
  const m = item.row;
  const { word, level, current, why } = standing(m);
  const own = current ? traffic.get(m.node.name) : undefined;
  expander.head(cells[0], item, m.node.name);
  if (!cells[0].lastChild.matches(".soft")) cells[0].append(" ", el("span", { class: "soft" }));
  put(cells[0].lastChild, m.node.region);
  hint(pill(cells[1], word, level), why ?? "");
  changeLoad(cells[2], current ? m.load.cpu : undefined);
  put(cells[3], current ? count(m.load.inflight) : "–");
  put(cells[4], own ? rate(own.rps) : "–");
  put(cells[5], own ? rate(own.errors) : "–", isFailing(own?.errors, own?.rps) ? "n bad" : "n");
  put(cells[6], own?.p99_ms ? millis(own.p99_ms) : "–");
  const behind = lagging(m);
  put(cells[7], `version ${m.routes.version}${behind ? `, ${lag(behind)}` : ""}`, behind ? "warn" : "");
  put(cells[8], current && m.node.started_at ? lasting(Date.now() - Date.parse(m.node.started_at)) : "–");
  put(cells[9], m.node.version);
  fill(cells[10], `${m.status} ${m.node.state}`, () => rotationButtons(m));
}

const lag = (d) => (d.versions_behind > 0 ? `${d.versions_behind} behind` : "differs");

function rotationButtons(m) {
  const name = m.node.name;
  if (m.status !== "alive") return [];
  if (m.node.state === "draining") return [actionButton("Undrain", () => undrainNode(name), name)];
  const others = () => members.filter((o) => o.node.region === m.node.region && o.node.name !== name && standing(o).inService).length;
  return [actionButton("Drain", () => drainNode(name, others()), name)];
}

function changeLoad(cell, cpu) {
  if (!cell.firstChild) cell.append(el("span", {}, el("i")), el("span"));
  const [meter, text] = cell.children;
  meter.className = `meter ${cpu >= 0.95 ? "bad" : cpu >= 0.8 ? "warn" : ""}`;
  meter.hidden = cpu === undefined;
  meter.firstChild.style.width = `${Math.min(100, 100 * (cpu ?? 0)).toFixed(0)}%`;
  put(text, cpu === undefined ? "–" : percent(cpu));
}

function changeDetails(facts, m) {
  const behind = lagging(m);
  const all = [
    standing(m).why,
    `gossip at ${m.address}`,
    m.rtt_ms === null ? "" : `round trip ${millis(m.rtt_ms)}`,
    `weight ${m.node.weight}`,
    m.node.zone ? `zone ${m.node.zone}` : "",
    `route table ${m.routes.version} ${short(m.routes.digest)}`,
    behind ? `${behind.code === "unreachable" ? "unreachable" : behind.reason}${behind.since ? `, since ${moment(behind.since)}` : ""}` : "",
  ];
  put(facts, all.filter(Boolean).join(" · "));
}
