// Decides what the grid says about a service in a region. The figures are those of the clients that reach the
// region's nodes, wherever their requests are served.

import { isOut } from "./endpointstate.js";
import { count, rate, several } from "./format.js";
import { isFailing } from "./harm.js";

const noticeableShare = 0.01; // of failed requests; a large service always has a few errors

// upstreamsOf returns the names of all upstreams to which a route can send a request.
export function upstreamsOf({ upstream, split = [], plan_upstreams: byPlan = {}, cell_upstreams: byCell = {}, by_model: byModel = [] }) {
  const names = [upstream, ...split.map((share) => share.upstream), ...Object.values(byPlan), ...Object.values(byCell)];
  names.push(...byModel.flatMap((entry) => entry.upstreams));
  return [...new Set(names.filter(Boolean))];
}

// soleUpstreamOf returns the upstream that gets all requests of a route, if there is one.
const soleUpstreamOf = (route) => (upstreamsOf(route).length === 1 ? route.upstream : undefined);

// servicesOf groups routes by their upstream. A route with several upstreams is a service of its own, because its
// errors cannot be attributed to one of them.
export function servicesOf(routes) {
  const proxied = routes.filter((r) => r.split || r.gather || upstreamsOf(r).length > 0);
  return [...Map.groupBy(proxied, (r) => (soleUpstreamOf(r) ? `upstream ${r.upstream}` : `route ${r.name}`))].map(([key, all]) => ({
    key,
    name: soleUpstreamOf(all[0]) ?? `route ${all[0].name}`,
    upstream: soleUpstreamOf(all[0]),
    routes: all.map((r) => r.name),
  }));
}

// cellOf returns the level, text and explanation of a cell. A cell with requests also has the conditions that list them,
// unless they hang: such requests are in no list yet, so the cell leads to the service and its endpoints.
// region.routes is undefined if no node of the region has responded.
export function cellOf(service, region, upstream, seconds) {
  if (!region.routes) return { level: "unknown", text: "?", about: "no node of the region responds", errors: 0 };
  const used = service.routes.map((name) => region.routes.get(name)).filter(Boolean);
  const rps = used.reduce((sum, r) => sum + r.rps, 0);
  const errors = used.reduce((sum, r) => sum + r.errors, 0);
  const fault = faultOf(upstream, region.name);
  const hanging = used.reduce((sum, r) => sum + (r.hanging ?? 0), 0);
  const isHarmed = isFailing(errors, rps, seconds);
  if (hanging > 0 && !isHarmed) {
    // Each hanging request counts as if it had failed just now.
    const level = isFailing(errors + hanging / 10, rps + hanging / 10) ? "bad" : "warn";
    const others = rps > 0 ? `${successOf(errors / rps)} of the other ${rate(rps)} requests/s succeed` : "no request has ended";
    return { level, text: `${count(hanging)} ${hanging === 1 ? "hangs" : "hang"}`, about: `${hangingText(hanging)}, and ${others}`, errors, leadsToService: true };
  }
  if (rps === 0) {
    if (fault) return { level: "warn", text: "! –", about: `no requests, and ${fault.about}`, errors };
    return { level: "idle", text: "–", about: "no requests", errors };
  }
  const hasErrors = errors >= noticeableShare * rps;
  const [level, mark] = markOf(isHarmed, hasErrors, fault);
  const success = successOf(errors / rps);
  const listed = hasErrors ? used.filter((r) => r.errors > 0) : used;
  // The route is the better condition, because a request that fails before it is forwarded has no upstream.
  const selected = listed.length === 1 ? { route: listed[0].route } : { upstream: service.upstream };
  return {
    level,
    text: `${mark} ${success}`.trim(),
    about: `${success} of ${rate(rps)} requests/s succeed${hanging > 0 ? `, ${hangingText(hanging)}` : ""}${fault ? `, and ${fault.about}` : ""}`,
    errors,
    conditions: { ...selected, region: region.name, ...(hasErrors && { status: "failed" }) },
  };
}

export const hangingText = (n) => `${several(n, "request")} ${n === 1 ? "is" : "are"} waiting much longer than usual`;

function markOf(isHarmed, hasErrors, fault) {
  if (isHarmed) return ["bad", "✕"];
  if (fault) return ["warn", fault.mark];
  return hasErrors ? ["warn", "!"] : ["good", ""];
}

// successOf rounds down, so that 100 % means that no request has failed.
function successOf(failed) {
  const tenths = Math.floor(1000 * Math.max(0, 1 - failed) + 1e-6);
  return `${tenths >= 990 ? tenths / 10 : Math.floor(tenths / 10)} %`;
}

// faultOf says what is wrong with the endpoints of an upstream in a region, if anything.
export function faultOf(upstream, region) {
  const endpoints = upstream?.endpoints ?? [];
  const isHere = (e) => !e.region || e.region === region;
  const serves = (e) => e.healthy && e.weight > 0;
  const isFailingHere = upstream?.regions?.some((r) => r.region === region && r.failing) || endpoints.some((e) => e.region === region && e.trouble === "failing");
  const out = endpoints.filter((e) => isHere(e) && isOut(e)).length;
  if (out === 0 && !isFailingHere) return undefined;
  const hasLeft = isFailingHere || !endpoints.some((e) => isHere(e) && serves(e));
  if (hasLeft && endpoints.some((e) => !isHere(e) && serves(e))) return { mark: "→", about: "the service has failed over to another region" };
  return { mark: "!", about: out > 0 ? `${out} of its endpoints there ${out === 1 ? "is" : "are"} unhealthy` : "its endpoints there are failing" };
}
