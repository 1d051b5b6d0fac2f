// Routes of a route file in a line of text.

import { percent, several } from "./format.js";

// ruleOf says which requests a route takes and what happens to them.
export const ruleOf = (route) => partsOfRule(route).map((part) => part.upstream ?? part).join("");

// partsOfRule returns the texts of ruleOf. The name of an upstream is a part of its own, { upstream }.
export const partsOfRule = (route) => [`${requestsOf(route)} → `, ...targetOf(route), route.tls === "passthrough" ? " (TLS passthrough)" : ""];

function requestsOf({ hosts, match, listeners }) {
  const conditions = (match ?? []).map(conditionOf);
  const parts = [(hosts ?? []).join(", "), conditions.length > 0 ? conditions.join(" or ") : "", listeners ? `at listener ${listeners.join(", ")}` : ""];
  return parts.filter(Boolean).join(" ") || "all requests";
}

function conditionOf(m) {
  const path = m.path ?? (m.path_prefix ? `${m.path_prefix.replace(/\/$/, "")}/*` : m.path_regex ? `~${m.path_regex}` : "");
  const fields = [...(m.headers ?? []).map((h) => `${h.name}: ${h.value}`), ...(m.query ?? []).map((q) => `?${q.name}=${q.value}`)];
  const clients = m.client_ip ? `from ${m.client_ip.cidrs.join(", ")}` : "";
  return [(m.methods ?? []).join(", "), path, fields.length > 0 ? `with ${fields.join(", ")}` : "", clients].filter(Boolean).join(" ") || "all paths";
}

function targetOf(route) {
  const { upstream, split } = route;
  if (upstream) return [{ upstream }];
  if (!split) return [actionOf(route)];
  const whole = split.reduce((sum, s) => sum + (s.weight ?? 0), 0);
  const nameOf = (s) => (s.upstream ? { upstream: s.upstream } : actionOf(s));
  return split.flatMap((s, i) => [i > 0 ? ", " : "", nameOf(s), ` ${percent((s.weight ?? 0) / (whole || 1))}`]);
}

function actionOf({ redirect, respond, files, gather, rate_limits: rateLimits, cell_upstreams: byCell, plan_upstreams: byPlan, by_model: byModel }) {
  if (redirect) return `redirect ${redirect.status ?? 302}`;
  if (files) return `files in ${files.dir}`;
  if (respond) return `response ${respond.status}`;
  if (gather) return `gather ${several(gather.length, "part")}`;
  if (rateLimits) return "rate limit service";
  if (byModel) return "the model's upstream";
  if (byCell || byPlan) return "the tenant's upstream";
  return "?";
}
