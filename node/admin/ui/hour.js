// The last hour of the whole mesh.

import { Chart } from "./chart.js";
import { byID, put } from "./dom.js";
import { clock, few } from "./format.js";
import { stoppedNames } from "./member.js";

const chart = new Chart("Requests of the last hour");
byID("hour-chart").append(chart.element);

let history;
let changes = [];
let members = [];

export function showHistory(now) {
  history = now;
  describe();
  draw();
}

export function showMembers(now) {
  members = now;
  if (history) describe();
}

// describe says whose requests the graphs lack. A node keeps its history in memory, so a stop deletes it.
function describe() {
  const stopped = stoppedNames();
  const failed = members.filter((m) => m.status === "failed").map((m) => m.node.name);
  const silent = [...new Set([...(history.unanswered ?? []).map((u) => u.node), ...failed])].filter((name) => !stopped.includes(name));
  const firstStepEnd = Date.parse(history.start) + 1000 * history.step_seconds;
  const late = members.map((m) => m.node).filter((n) => history.points?.length > 0 && !silent.includes(n.name) && Date.parse(n.started_at) > firstStepEnd);
  const gaps = [
    silent.length > 0 && `without ${few(silent)}, which ${silent.length === 1 ? "does" : "do"} not respond`,
    stopped.length > 0 && `without the past requests of ${few(stopped)}, which ${stopped.length === 1 ? "has" : "have"} stopped`,
    late.length > 0 && `without any requests from before the last start of ${few(late.map((n) => `${n.name} (${clock(n.started_at)})`))}`,
  ];
  put(byID("hour-more"), gaps.filter(Boolean).join(" · ") || "all requests of clients, in steps of 30 s");
}

export function showChanges(all) {
  changes = all;
  draw();
}

function draw() {
  if (history?.points?.length > 0) chart.show(history, changes);
}
