// The Envoys that get their routes from the mesh, those that are stale first.

import { byID } from "./dom.js";
import { few } from "./format.js";
import { list } from "./list.js";
import { sideCall } from "./sidecall.js";

const showRows = list("envoy", ["", "", "", "", "fold"]);

const refresh = sideCall("envoys", "/v1/envoys", ({ envoys, unanswered }) => {
  showRows(envoys.map((e) => ({
    key: `${e.id} ${e.address} ${e.node}`,
    isProblem: Boolean(e.stale),
    cells: [e.id, e.address, e.node, e.stale ? ["stale", "warn"] : ["up to date", "good"], e.stale ?? ""],
  })));
  return unanswered.length > 0 ? `The Envoys of ${few(unanswered.map((u) => u.node))} are missing.` : "";
});

export function showStatus(status) {
  byID("envoys").hidden = !status.has_envoys;
  if (status.has_envoys) refresh();
}
