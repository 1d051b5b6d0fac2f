// Decides what belongs to a service: its routes, upstreams, incidents, changes and requests.

import { servicesOf, upstreamsOf } from "./gridcells.js";

// scopeOf returns the names of a service's upstreams and routes, or undefined if there is no such service. A service is
// an upstream, or a row of the grid for a route with several upstreams. shared has the routes that send only some of
// their requests to the service, so their figures are not the service's alone.
export function scopeOf(name, table) {
  const all = table.routes ?? [];
  const row = servicesOf(all).find((service) => service.name === name);
  if (row && !row.upstream) return { upstreams: upstreamsOf(all.find((r) => r.name === row.routes[0])), routes: row.routes, shared: [] };
  if (!table.upstreams?.some((u) => u.name === name)) return undefined;
  const routes = row?.routes ?? [];
  const senders = all.filter((r) => upstreamsOf(r).includes(name)).map((r) => r.name);
  return { upstreams: [name], routes, shared: senders.filter((route) => !routes.includes(route)) };
}

// concerns reports whether an incident, or one of its findings, is about a service.
export function concerns(incident, { upstreams, routes }) {
  const isAboutRoute = (f) => routes.includes(new URLSearchParams(f.requests ?? "").get("route"));
  return upstreams.some((name) => incident.upstreams?.includes(name)) || [incident, ...incident.parts].some(isAboutRoute);
}

// changesOf returns the versions that have changed a service, each with only those changes.
export function changesOf(history, { upstreams, routes, shared }) {
  // A route that was moved to another upstream is no longer among the routes.
  const wasOurs = (c) => upstreamsOf(JSON.parse(c.before ?? "{}")).some((name) => upstreams.includes(name));
  const isOurs = (c) => (c.kind === "upstream" ? upstreams.includes(c.name) : c.kind === "route" && ([...routes, ...shared].includes(c.name) || wasOurs(c)));
  return history.map((version) => ({ ...version, changes: version.changes.filter(isOurs) })).filter((version) => version.changes.length > 0);
}
