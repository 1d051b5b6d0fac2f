// Recent log lines of all nodes.

import { byID, el, keyed, put } from "./dom.js";
import { clock, several } from "./format.js";
import { matches, onSearch, showRest } from "./search.js";
import { sentenceOf } from "./sentences.js";

const shownAtMost = 100;

let events = [];
const update = keyed(byID("events-list"), (e) => `${e.time} ${e.node} ${sentenceOf(e)}`, make, () => {});
onSearch(draw);

export function showEvents(now) {
  events = now.events;
  draw();
}

function draw() {
  const found = events.filter((e) => matches(e.node, e.level, e.message, sentenceOf(e)));
  update(found.slice(0, shownAtMost));
  put(byID("events-count"), `${several(events.length, "event")}, newest first`);
  showRest("events", Math.min(found.length, shownAtMost), found.length, events.length, "no events");
}

const levels = { warn: "warn", error: "bad", fatal: "bad", panic: "bad" };

function make(e) {
  return el("li", {}, el("time", { class: "soft", datetime: e.time }, clock(e.time)), el("strong", {}, e.node), el("span", { class: levels[e.level] ?? "" }, levels[e.level] ? `${e.level === "warn" ? "Warning" : "Error"}: ` : "", sentenceOf(e)));
}
