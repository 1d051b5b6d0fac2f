// The settings of a route, in the order in which they apply to a request.

import { el } from "./dom.js";

// The keys of a route by step, which go generate writes from routetable/keys.go. Other keys are shown in a last step.
const steps = [
  ["Match", ["listeners", "tls", "allow_http", "hosts", "match", "precedence", "encoded_slashes", "leading_slashes"]],
  ["Check access", ["priority", "deny", "allow", "cors", "max_body", "auth", "satisfy", "tenants", "plans"]],
  ["Apply limits", ["limits"]],
  ["Run the action", ["files", "cache", "redirect", "respond", "rate_limits", "gather", "cell_upstreams", "plan_upstreams", "by_model", "split", "upstream"]],
  ["Send the request", ["buffer_body", "upgrade", "rewrite", "underscores_in_headers", "webdav_destination", "request_headers", "mirror", "mirrors", "timeouts", "retries"]],
  ["Send the response", ["accel_redirect", "error_pages", "response_location", "response_cookies", "response_headers", "compress"]],
  ["Write the log", ["access_log"]],
];
const placed = new Set(["name", ...steps.flatMap(([, keys]) => keys)]);

// settingsOf returns a list of the steps for which the route has settings.
export function settingsOf(route) {
  const others = ["Other settings", Object.keys(route).filter((key) => !placed.has(key))];
  const used = [...steps, others].map(([title, keys]) => [title, keys.filter((key) => key in route)]).filter(([, keys]) => keys.length > 0);
  const item = ([title, keys]) => el("li", {}, el("span", { class: "soft" }, title), el("code", {}, keys.flatMap((key) => linesOf(key, route[key])).join("\n")));
  return el("ol", { class: "settings", "aria-label": `Settings of route ${route.name}, in the order in which they apply` }, ...used.map(item));
}

const longestLine = 80;

// linesOf writes a key with its value as YAML, on one line if that is short.
function linesOf(key, value) {
  const name = scalar(key);
  const line = `${name}: ${flow(value)}`;
  if (line.length <= longestLine || typeof value !== "object" || value === null) return [line];
  const inner = Array.isArray(value) ? value.map((v) => `- ${flow(v)}`) : Object.entries(value).flatMap(([k, v]) => linesOf(k, v));
  return [`${name}:`, ...inner.map((text) => `  ${text}`)];
}

function flow(value) {
  if (Array.isArray(value)) return `[${value.map(flow).join(", ")}]`;
  if (typeof value === "object" && value !== null) return `{${Object.entries(value).map(([k, v]) => `${scalar(k)}: ${flow(v)}`).join(", ")}}`;
  return scalar(value);
}

// scalar quotes text that YAML would read as something else.
function scalar(value) {
  if (typeof value !== "string") return String(value);
  const text = readable(value);
  const isPlain = text === "(hidden)" || (/^[\w/][\w./-]*$/.test(text) && !/^(true|false|null)$/i.test(text) && Number.isNaN(Number(text)));
  return isPlain ? text : JSON.stringify(text);
}

// readable removes what an exported route file needs only to be applied again: the names of hidden values, and
// the escapes of placeholders.
export const readable = (text) => text.replace(/\(hidden:[^)]*\)/g, "(hidden)").replace(/\$(?=\$\{)/g, "");
