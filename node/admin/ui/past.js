// The last hour of one node or route, loaded when somebody wants to see it.

import { Chart } from "./chart.js";
import { el, put } from "./dom.js";
import { get } from "./stream.js";

const refreshEvery = 15_000; // ms

// past returns an element with a chart of the history at a path. It is updated while it is in
// the document.
export function past(label, path) {
  const chart = new Chart(label);
  const state = el("p", { class: "soft" }, "loading the last hour…");
  const element = el("div", { class: "past" }, state);
  const load = async () => {
    try {
      const history = await get(path);
      if (history.points.length > 0) {
        chart.show(history);
        if (!chart.element.isConnected) element.append(chart.element);
      }
      const silent = history.unanswered.map((u) => `${u.node} did not respond: ${u.reason}`);
      put(state, silent.join("; "));
    } catch (error) {
      put(state, error.message, "bad");
    }
    setTimeout(() => element.isConnected && load(), refreshEvery);
  };
  load();
  return element;
}
