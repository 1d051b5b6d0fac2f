// The regions with their nodes, and the requests that they send to each other: an arc from each
// region to those that serve for it. On narrow screens the same is text.

import { byID, el, fill, keyed, put } from "./dom.js";
import { drainedUpstreams, isDrained } from "./drains.js";
import { byName, few, millis, rate, several } from "./format.js";
import { isFailing } from "./harm.js";
import { standing, stoppedRegions } from "./member.js";
import { find } from "./search.js";

const svg = "http://www.w3.org/2000/svg";
const room = 46; // px above the cards for the arcs

const map = byID("map");
const arcs = document.createElementNS(svg, "svg");
arcs.setAttribute("aria-hidden", "true"); // the cards say the same
const cards = el("ol", { class: "cards" });
map.append(arcs, cards);
const update = keyed(cards, (r) => r.name, make, change);

let members = [];
let traffic = [];
let regions = [];

new ResizeObserver(drawArcs).observe(map);

export function showMembers(now) {
  members = now;
  draw();
}

export function showTraffic(now) {
  traffic = now.regions;
  draw();
}

function draw() {
  const all = Map.groupBy(members, (m) => m.node.region);
  regions = [...all.keys()].sort(byName).map((name) => {
    const now = traffic.find((t) => t.region === name);
    const from = traffic.flatMap((t) => t.to.filter((to) => to.region === name).map((to) => ({ region: t.region, rps: to.rps })));
    return { name, nodes: all.get(name), now, to: now?.to ?? [], from };
  });
  put(byID("regions-more"), summary());
  update(regions);
  drawArcs();
}

function summary() {
  const serves = (name) => members.some((m) => m.node.region === name && standing(m).inService);
  const dark = [...new Set([...regions.map((r) => r.name), ...stoppedRegions()])].filter((name) => !serves(name));
  const moved = regions.flatMap((r) => r.to).reduce((sum, f) => sum + f.rps, 0);
  const facts = [dark.length > 0 && `no node serves in ${few(dark)}`, moved > 0 && `${rate(moved)} requests/s are served by another region; after an outage they return within about a minute`];
  return facts.filter(Boolean).join(" · ") || (regions.length > 1 ? "each region serves its own clients" : "");
}

function make() {
  return el("li", { class: "region" }, el("p", { class: "title" }, el("strong"), el("span")), el("p", { class: "dots" }), el("p", { class: "numbers" }), el("p", { class: "flows soft" }), el("p", { class: "drained warn" }));
}

function change(card, r) {
  const [title, dots, numbers, flows, drained] = card.children;
  const out = r.nodes.filter((m) => !standing(m).inService).length;
  put(title.firstChild, r.name);
  put(title.lastChild, out === 0 ? several(r.nodes.length, "node") : out === r.nodes.length ? `none of ${out} serving` : `${out} of ${r.nodes.length} not serving`, out > 0 ? "warn" : "soft");
  const states = r.nodes.map((m) => [m.node.name, standing(m)]);
  fill(dots, JSON.stringify(states.map(([name, s]) => [name, s.word])), () => states.map(([name, s]) => dot(name, s)));
  const rates = r.now;
  put(numbers, rates ? `${rate(rates.rps)} requests/s · ${rate(rates.errors)} errors/s${rates.rps > 0 ? ` · p99 ${millis(rates.p99_ms)}` : ""}` : "no node reports its requests", isFailing(rates?.errors, rates?.rps) ? "numbers bad" : "numbers");
  put(flows, [...r.to.map((f) => `sends ${rate(f.rps)}/s to ${f.region}`), ...r.from.map((f) => `serves ${rate(f.rps)}/s for ${f.region}`)].join(" · "));
  const upstreams = drainedUpstreams(r.name);
  put(drained, isDrained(r.name) ? "drained" : upstreams.length > 0 ? `drained for ${few(upstreams)}` : "");
}

// The keyboard skips the dots, since the list of nodes has the same.
function dot(name, { word, level, isLost }) {
  const button = el("button", { type: "button", tabindex: -1, class: `dot ${isLost ? "lost" : level}`, title: `${name}: ${word}`, "aria-label": `${name}: ${word}` });
  button.addEventListener("click", () => find(name, "nodes"));
  return button;
}

function drawArcs() {
  const box = map.getBoundingClientRect();
  const places = new Map([...cards.children].map((card, i) => [regions[i]?.name, card.getBoundingClientRect()]));
  const inOneRow = new Set([...places.values()].map((place) => Math.round(place.top))).size === 1;
  const flows = inOneRow ? regions.flatMap((r) => r.to.filter((to) => places.has(to.region)).map((to) => [r.name, to.region, to.rps])) : [];
  map.classList.toggle("flowing", flows.length > 0);
  const key = JSON.stringify([box.width, flows]);
  if (arcs.drawn === key) return;
  arcs.drawn = key;
  arcs.setAttribute("viewBox", `0 0 ${box.width} ${room}`);
  const most = Math.max(...flows.map(([, , rps]) => rps));
  arcs.replaceChildren(...flows.flatMap(([from, to, rps]) => arc(places.get(from), places.get(to), box.left, rps, most)));
  arcs.append(...arcs.querySelectorAll("text")); // the labels come last, so that no arrow is drawn over them
}

// arc draws an arrow between the tops of two cards. Both directions of a pair start apart.
function arc(a, b, left, rps, most) {
  const shift = a.left < b.left ? 14 : -14;
  const x1 = a.left + a.width / 2 - left + shift;
  const x2 = b.left + b.width / 2 - left - shift;
  const far = Math.abs(x2 - x1) > 1.5 * (a.width + 16);
  const top = far ? 2 : 16;
  const line = shape("path", { d: `M${x1} ${room}C${x1} ${top} ${x2} ${top} ${x2} ${room - 7}`, "stroke-width": 1.5 + (3 * rps) / most });
  const head = shape("path", { class: "head", d: `M${x2 - 6} ${room - 9}L${x2 + 6} ${room - 9}L${x2} ${room}Z` });
  const text = shape("text", { x: (x1 + x2) / 2 + 2 * shift, y: far ? 12 : 22, "text-anchor": "middle" });
  put(text, `${rate(rps)}/s`);
  return [line, head, text];
}

function shape(tag, attributes) {
  const made = document.createElementNS(svg, tag);
  for (const [name, value] of Object.entries(attributes)) made.setAttribute(name, value);
  return made;
}
