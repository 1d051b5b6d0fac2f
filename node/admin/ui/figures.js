// The figures of the whole mesh at this moment.

import { byID, put } from "./dom.js";
import { bytes, count, few, millis, moment, percent, rate, several } from "./format.js";
import { isFailing } from "./harm.js";
import { standing, stoppedNames } from "./member.js";

export function showTraffic({ total }) {
  put(byID("figure-rps"), rate(total.rps));
  put(byID("figure-bytes"), `${bytes(total.bytes_in)}/s in, ${bytes(total.bytes_out)}/s out`);
  put(byID("figure-errors"), rate(total.errors), isFailing(total.errors, total.rps) ? "big bad" : "big");
  put(byID("figure-errors-more"), total.errors > 0 ? `${percent(total.errors / total.rps)} of the requests` : "no failed requests");
  put(byID("figure-p99"), total.rps > 0 ? millis(total.p99_ms) : "–");
  put(byID("figure-p50"), total.rps > 0 ? `median ${millis(total.p50_ms)}` : "no requests");
}

export function showMembers(members) {
  const out = members.filter((m) => !standing(m).inService);
  put(byID("figure-nodes"), `${members.length - out.length} of ${members.length}`, out.length > 0 ? "big warn" : "big");
  const states = [...Map.groupBy(out, (m) => standing(m).word)].map(([word, all]) => `${few(all.map((m) => m.node.name))} ${word}`);
  if (stoppedNames().length > 0) states.push(`${few(stoppedNames())} stopped`);
  put(byID("figure-nodes-more"), states.join("; "));
}

// showEndpoints gets the number of endpoints that are in service although their requests fail or hang.
export function showEndpoints(upstreams, failing) {
  const endpoints = upstreams.flatMap((u) => u.endpoints).filter((e) => e.weight > 0 && !["standby", "asleep", "starting"].includes(e.state));
  const well = endpoints.filter((e) => e.healthy).length - failing;
  put(byID("figure-endpoints"), `${count(well)} of ${count(endpoints.length)}`, well < endpoints.length ? "big warn" : "big");
  put(byID("figure-endpoints-more"), `in ${several(upstreams.length, "upstream")}`);
}

export function showStatus(s) {
  const wrong = [
    s.drift.nodes.length > 0 ? `${several(s.drift.nodes.length, "node")} behind` : "",
    s.routes.pending.length > 0 ? `${s.routes.pending.length} not served` : "",
    s.routes.conflicts > 0 ? `${several(s.routes.conflicts, "edit")} overwritten` : "",
    s.routes.blamed ? `trouble since version ${s.routes.blamed.version}` : "",
  ].filter(Boolean);
  put(byID("figure-routes"), `version ${s.routes.version}`, s.routes.blamed ? "big bad" : wrong.length > 0 ? "big warn" : "big");
  const unknown = [...(s.drift.unknown ?? []), ...(s.drift.unreachable ?? [])];
  const where = unknown.length > 0 ? `unknown on ${few(unknown)}` : s.routes.applied_at ? `on all nodes, since ${moment(s.routes.applied_at)}` : "on all nodes";
  put(byID("figure-routes-more"), wrong.length > 0 ? wrong.join(", ") : where);
}
