// The last hour of the whole mesh.

import { Chart } from "./chart.js";
import { byID, put } from "./dom.js";
import { few } from "./format.js";

const chart = new Chart("Requests of the last hour");
byID("hour-chart").append(chart.element);

let history;
let changes = [];

export function showHistory(now) {
  history = now;
  const silent = (now.unanswered ?? []).map((u) => u.node);
  put(byID("hour-more"), silent.length > 0 ? `without ${few(silent)}, which ${silent.length === 1 ? "does" : "do"} not respond` : "all requests of clients, in steps of 30 s");
  draw();
}

export function showChanges(all) {
  changes = all;
  draw();
}

function draw() {
  if (history?.points?.length > 0) chart.show(history, changes);
}
