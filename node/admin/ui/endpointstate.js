// Describes the state of an endpoint. The node decides whether the endpoint is in trouble.

import { few, lasting } from "./format.js";
import { isFailing } from "./harm.js";

export const isResting = (e) => e.state === "asleep" || e.state === "starting"; // until requests need it
export const isStandby = (e) => e.state === "standby"; // a replica, which is meant to fail its strict health check
export const isOut = (e) => e.trouble === "out_of_service";

// failsRequests reports whether an endpoint is in service although its requests fail or hang.
export const failsRequests = (e, rates) => e.healthy && e.weight > 0 && (e.trouble === "failing" || rates?.hanging > 0 || isFailing(rates?.errors, rates?.rps));

// markFailingRegions adds the doctor's verdicts, because a node judges only the regions to which it sends requests.
export function markFailingRegions(upstreams, findings) {
  for (const { upstream, region } of findings.filter((f) => f.code === "region_failing")) {
    const endpoints = upstreams.find((u) => u.name === upstream)?.endpoints ?? [];
    for (const e of endpoints) if (e.region === region && e.healthy && e.weight > 0) e.trouble = "failing";
  }
}

export const regionOf = (e) => e.region || "all";
export const toneOf = (e, rates) => (failsRequests(e, rates) ? "bad" : e.weight === 0 || isResting(e) || isOut(e) ? "warn" : "good");

const faultWord = (rates) => (rates?.hanging > 0 ? "hanging" : "failing");
const drainWord = (e) => (e.keeps_sessions ? "sessions only" : "drained");
export const wordOf = (e, rates) => (failsRequests(e, rates) ? faultWord(rates) : e.weight === 0 ? drainWord(e) : isResting(e) || isStandby(e) ? e.state : e.healthy ? "healthy" : "unhealthy");

// causeOf says why an endpoint is unhealthy, as the doctor does: without the node that has
// found it, since all are listed.
function causeOf({ state, ruled_out_by: ruledOutBy, failure }) {
  const isBreaker = ruledOutBy === "breaker";
  if (ruledOutBy === "health_check" || (!isBreaker && state === "unhealthy")) return failure || "its health check fails"; // the state is shown already
  const word = isBreaker || state === "open" || state === "half_open" ? "its circuit breaker is open" : state;
  return failure ? `${word} (${failure})` : word;
}

export function reasonOf(e) {
  const own = e.healthy || isResting(e) ? "" : `${causeOf(e)}${e.since ? ` for ${lasting(Date.now() - Date.parse(e.since))}` : ""}`;
  const nodes = (e.verdicts ?? []).map((v) => v.node);
  return [e.backup ? "backup" : "", own, e.trouble === "failing" ? "its region fails its requests" : "", nodes.length > 0 ? `reported by ${few(nodes)}` : ""].filter(Boolean).join(" · ");
}
