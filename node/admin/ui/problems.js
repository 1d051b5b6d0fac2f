// What is wrong, the worst first, and what to do: the incidents of the doctor, in its words and its order.

import { actionButton } from "./actions.js";
import { visit } from "./address.js";
import { undo } from "./changes.js";
import { byID, el, fill, hint, keyed, put } from "./dom.js";
import { few, lasting, moment, several } from "./format.js";
import { linkTo } from "./links.js";
import { requestsLink } from "./requests.js";
import { undrainNode } from "./rotation.js";
import { find } from "./search.js";

// The label and the colour of each state. Red is only for harm.
const states = {
  harming: { label: "harming clients", tone: "bad" },
  contained: { label: "contained", tone: "warn" },
  over: { label: "over", tone: "soft" },
};

const shownAtMost = 10;

let diagnosis;
let hasNoRoutes = false;
let harmed = []; // the services that are red in the grid

const updateIncidents = incidentList(byID("findings"));
const updateChecks = keyed(byID("checks-list"), (c) => c.name, makeCheck, changeCheck);

// showDoctor shows the incidents in the doctor's order, and returns their number.
export function showDoctor(d) {
  diagnosis = d;
  const incidents = d.incidents ?? [];
  const found = incidents.length;
  const tone = found === 0 ? "good" : states[incidents[0].state].tone;
  // A node that waits for its mesh has a finding of its own, and gets its routes from there.
  const needsRoutes = hasNoRoutes && !d.checks.some((c) => [...c.findings, ...c.notes].some((f) => f.code === "no_routes"));
  byID("first-step").hidden = !needsRoutes;
  if (needsRoutes && found === 0) put(byID("problems-title"), "No routes yet", "");
  else if (harmed.length > 0 && tone !== "bad") put(byID("problems-title"), `Requests fail or hang: ${few(harmed)}`, "bad");
  else if (found === 0 && d.checks.some((c) => c.notes.some((f) => f.code === "requests_hanging"))) put(byID("problems-title"), "No problems, but a few requests hang", "warn");
  else put(byID("problems-title"), verdictOf(incidents), tone);
  const silent = d.unanswered.length > 0 ? `, ${few(d.unanswered.map((u) => u.node))} did not respond` : "";
  put(byID("problems-more"), `${several(d.nodes.length, "node")} checked at ${moment(d.time)}${silent}`);
  updateIncidents(incidents, d.nodes.length);
  const notes = d.checks.reduce((sum, c) => sum + c.notes.length, 0);
  const well = d.checks.filter((c) => c.ok).length;
  put(byID("checks-summary"), `${well} of ${several(d.checks.length, "check")} passed${notes > 0 ? `, ${several(notes, "note")}` : ""}`);
  updateChecks(d.checks.map((c) => ({ ...c, tone: c.ok ? "good" : tone })));
  return found;
}

// showHarmed keeps the headline from contradicting the grid, whose figures are newer than the last diagnosis.
export function showHarmed(names) {
  if (String(names) === String(harmed)) return;
  harmed = names;
  if (diagnosis) showDoctor(diagnosis);
}

export const isHarmed = (service) => harmed.includes(service);

// showRoutes shows the first step while the node has no routes.
export function showRoutes(count) {
  hasNoRoutes = count === 0;
  if (diagnosis) showDoctor(diagnosis);
}

// incidentList returns the function that shows incidents in a list. It also gets the number of nodes that were asked.
export function incidentList(list) {
  const update = keyed(list, (incident) => incident.key, makeIncident, changeIncident);
  return (incidents, asked) => update(shortened(numbered(incidents, asked)));
}

function verdictOf(incidents) {
  if (incidents.length === 0) return "Nothing is wrong";
  const counts = Object.entries(states).map(([state, { label }]) => [incidents.filter((incident) => incident.state === state).length, label]).filter(([n]) => n > 0);
  const detail = counts.length === 1 ? counts[0][1] : counts.map((count) => count.join(" ")).join(", ");
  return `${several(incidents.length, "problem")}: ${detail}`;
}

function shortened(incidents) {
  if (incidents.length <= shownAtMost + 1) return incidents;
  const what = `and ${incidents.length - shownAtMost} more: meshgw doctor lists them`;
  return [...incidents.slice(0, shownAtMost), { key: "more", what, state: incidents[shownAtMost].state, nodes: [], parts: [], next: "meshgw doctor" }];
}

// numbered adds a key to each finding, and how many nodes were asked. Numbers change while a
// problem lasts, and two findings can differ only by them.
function numbered(findings, asked) {
  const seen = new Map();
  return findings.map((f) => {
    // The text of a group changes with its members, and its open list must stay open.
    const text = f.parts?.length > 0 ? `${f.code} ${f.upstream ?? f.change ?? f.region ?? ""}` : f.what.replace(/[\d.]+/g, "#");
    seen.set(text, (seen.get(text) ?? 0) + 1);
    return { ...f, asked, key: `${text} ${seen.get(text)}` };
  });
}

function makeIncident() {
  const li = makeFinding();
  const parts = el("ul");
  li.append(el("details", { class: "parts" }, el("summary"), parts));
  li.updateParts = keyed(parts, (f) => f.key, makeFinding, changeFinding);
  return li;
}

function changeIncident(li, incident) {
  const { label, tone } = states[incident.state];
  li.className = incident.state;
  put(li.querySelector(".what span"), label, `state ${tone}`);
  changeFinding(li, incident);
  const details = li.lastChild;
  details.hidden = incident.parts.length === 0;
  put(details.firstChild, incident.parts.at(-1)?.code === "more" ? `More than ${incident.parts.length - 1} findings` : several(incident.parts.length, "finding"));
  li.updateParts(numbered(incident.parts, incident.asked));
}

function makeFinding() {
  return el("li", {}, el("div", { class: "what" }, el("p"), el("p", { class: "soft" }, el("span"), el("span"))), el("div", { class: "next" }));
}

function changeFinding(li, f) {
  const [what, next] = li.children;
  fill(what.firstChild, f.what, () => withServiceLinks(f));
  const about = [placesOf(f), f.since ? `since ${moment(f.since)}, ${lasting(Date.now() - Date.parse(f.since))}` : ""];
  put(what.lastChild.lastChild, about.filter(Boolean).join(" · "));
  hint(what.lastChild, f.nodes.join(", "));
  fill(next, `${f.next} ${f.request_id ?? ""} ${f.requests ?? ""}`, () => [el("code", {}, f.next), ...linksOf(f), ...remedies(f)]);
}

// withServiceLinks returns the text of a finding, with one link to each of its services. Unless the text begins with
// the name, the link is at its last mention, because routes with the same name come first.
function withServiceLinks(f) {
  const services = new Set(f.upstreams ?? [f.upstream]);
  const words = f.what.split(/([\s,:;()]+)/);
  const isLinked = (word, i) => services.has(word) && i === (word === words[0] ? 0 : words.lastIndexOf(word));
  return words.map((word, i) => (isLinked(word, i) ? linkTo("service", word) : word));
}

const linksOf = (f) => (f.requests ? [requestsLink(f.requests, "this finding", "Requests")] : []);

// placesOf names the nodes of a finding, unless its text does.
function placesOf({ what, nodes, asked }) {
  const words = new Set(what.split(/[\s,:;]+/));
  if (nodes.every((name) => words.has(name))) return "";
  return nodes.length > 4 && nodes.length === asked ? `at all ${asked} nodes` : `at ${few(nodes)}`;
}

// remedies returns the buttons that repair a finding, or that show its subject on this page.
function remedies(f) {
  if (f.request_id) return [readButton("Trace", () => visit({ request: f.request_id }), `request ${f.request_id}`)];
  if (f.code === "drain_forgotten") return f.nodes.map((node) => actionButton("Undrain", () => undrainNode(node), node));
  if (f.code === "harmful_change" && f.change) return [actionButton("Undo", () => undo(f.change), `version ${f.change}`)];
  if (f.upstream) return [readButton("Show", () => find(f.upstream, "upstreams"), f.upstream)];
  const section = Object.keys(codesBySection).find((name) => codesBySection[name].includes(f.code));
  return section ? [readButton("Show", () => find("", section), section)] : [];
}

// The sections of this page that show more about findings with these codes.
const codesBySection = {
  nodes: [
    "node_behind", "node_busy", "node_disputed", "node_failed", "node_isolated", "node_not_ready", "node_shedding", "node_silent", "node_unsupported",
    "region_lost", "region_unreachable", "resource_short", "seed_unreached", "other_mesh", "dns_name_servers", "maintenance_partial", "feature_failing",
  ],
  upstreams: ["endpoints_unhealthy", "services_failing", "services_slow", "no_failover"],
  routes: ["requests_failing"],
  envoys: ["envoy_stale"],
  drains: ["endpoint_drain_forgotten"],
  changes: ["edits_overwritten", "not_served"],
};

function readButton(label, act, about) {
  const button = el("button", { type: "button", "aria-label": `${label} ${about}` }, label);
  button.addEventListener("click", act);
  return button;
}

function makeCheck() {
  return el("li", {}, el("span", { class: "mark" }), el("strong"), el("div", {}, el("p"), el("ul")));
}

function changeCheck(li, c) {
  const [mark, name, about] = li.children;
  put(mark, c.ok ? "✓" : "!", `mark ${c.tone}`);
  put(name, c.name);
  put(about.firstChild, c.summary);
  fill(about.lastChild, JSON.stringify(c.notes), () => c.notes.map((n) => el("li", { class: "soft" }, n.what, " ", el("code", {}, n.next), ...linksOf(n))));
}
