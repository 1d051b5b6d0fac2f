// The running trial: what clients meet with the new and with the old route table.

import { actionButton, ask } from "./actions.js";
import { byID, keyed, put, rowOf } from "./dom.js";
import { count, few, millis, percent } from "./format.js";
import { post } from "./stream.js";

const update = keyed(byID("trial-body"), (f) => f.table, () => rowOf(["", "n", "n", "n", "n"]), change);
byID("trial-stop").append(actionButton("Stop", stop, "the canary rollout"));

export function showTrial(trial) {
  byID("trial").hidden = !trial;
  if (!trial) return;
  const without = trial.nodes.filter((n) => !n.holds).map((n) => n.node);
  const about = [`${trial.id}: ${percent(trial.share)} of the clients get the new route table`, without.length > 0 ? `not at ${few(without)}` : ""];
  put(byID("trial-about"), about.filter(Boolean).join(", "));
  update([{ table: "new", ...trial.candidate }, { table: "old", ...trial.current }]);
}

function change(row, f) {
  const share = (n) => (f.requests > 0 ? percent(n / f.requests) : "–");
  [f.table, count(f.requests), share(f.failed), share(f.refused), f.requests > 0 ? millis(f.typical_ms) : "–"].forEach((text, i) => put(row.cells[i], text));
}

function stop() {
  ask({
    title: "Stop the canary rollout?",
    text: "All clients get the old route table again.",
    label: "Stop",
    change: async () => {
      const { id } = await post("/v1/routes/trial/stop", {});
      return `canary rollout ${id} was stopped`;
    },
  });
}
