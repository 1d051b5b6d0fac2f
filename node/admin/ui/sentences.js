// Log lines as sentences.

import { few, lasting, moment, percent, several } from "./format.js";

const because = (reason) => (reason ? `: ${reason}` : "");

// The log calls a healthy endpoint "closed", after its circuit breaker.
const stateWords = { closed: "healthy", open: "unhealthy", half_open: "recovering" };
const stateOf = (state) => stateWords[state] ?? state;

// The frequent events, by their log message. Each function gets the fields of the line.
const sentences = {
  "version applied": (f) => `Route table version ${f.routes_version} is live, with ${several(f.routes, "route")}${f.by ? `. It was made at ${f.by}` : ""}`,
  "route file applied": (f) => `The route file ${f.file} was applied as version ${f.routes_version}, with ${several(f.changes, "change")}`,
  conflict: (f) => `Two edits changed ${f.object} at the same time. Version ${f.winner} is in use, and the history keeps version ${f.loser}`,
  "table set aside": (f) => `A route table was set aside, and the node serves version ${f.routes_version}${because(f.reason)}`,
  serving: (f) => `The node has started with meshgw ${f.version}`,
  draining: (f) => `The node is stopping, and accepts requests for ${lasting(f.accept_for_ms)} more`,
  reloaded: () => "The node has reloaded its settings and files",
  "weight changed": (f) => `The node's weight changed from ${f.earlier_weight} to ${f.weight}`,
  ready: (f) => `The node is ready, with route table version ${f.routes_version}`,
  audit: (f) => `${f.by} called ${f.method} ${f.path}, and got status ${f.status}`,
  "admin request rejected": (f) => `The admin API rejected ${f.method} ${f.path} from ${f.by} with status ${f.status}`,
  "member joined": (f) => `Node ${f.member} joined from ${f.address}`,
  "member failed": (f) => `Node ${f.member} is down or unreachable`,
  "member left": (f) => `Node ${f.member} left the mesh`,
  "rotation changed": (f) => `${f.by} ${f.drained ? "drained" : "undrained"} the node`,
  isolated: (f) => `The node reaches less than half of the mesh${because(f.reason)}`,
  "no longer isolated": () => "The node reaches the mesh again",
  "shedding began": (f) => `The node began to reject requests at ${percent(f.cpu)} CPU`,
  "shedding ended": () => "The node is no longer overloaded",
  "breaker opened": (f) => `The circuit breaker of ${f.endpoint} in upstream ${f.upstream} opened${because(f.reason)}`,
  "breaker closed": (f) => `The circuit breaker of ${f.endpoint} in upstream ${f.upstream} closed`,
  "endpoint changed state": (f) => `Endpoint ${f.endpoint} in upstream ${f.upstream} changed from ${stateOf(f.was)} to ${stateOf(f.state)}${because(f.reason)}`,
  "endpoint cannot be reached": (f) => `Endpoint ${f.endpoint} in upstream ${f.upstream} cannot be reached${because(f.reason || f.error)}`,
  "endpoint reached again": (f) => `Endpoint ${f.endpoint} in upstream ${f.upstream} can be reached again`,
  "addresses found": (f) => `The name ${f.name} resolves to ${few(f.addresses)}`,
  "failover began": (f) => `Requests for ${f.upstream} began to fail over from ${f.from} to ${f.to}`,
  "failover ended": (f) => `Requests for ${f.upstream} no longer fail over from ${f.from} to ${f.to}`,
  "listener opened": (f) => `Listener ${f.listener} was opened at ${f.address}`,
  "listener closed": (f) => `Listener ${f.listener} at ${f.address} was closed`,
  "got a certificate": (f) => `A certificate for ${f.name} was issued, valid until ${moment(f.until)}`,
  "got no certificate": (f) => `No certificate was issued for ${f.name}${because(f.reason)}`,
  banned: (f) => `${f.by} banned ${f.cidr} for ${lasting(f.for_ms)}${because(f.reason)}`,
  "bans in force": (f) => `The node now enforces ${several(f.bans, "ban")}`,
  "ban lifted": (f) => `${f.by} lifted the ban of ${f.cidr}`,
  "maintenance mode turned on": (f) => `${f.by} turned maintenance mode on for ${f.host}${because(f.reason)}`,
  "maintenance mode turned off": (f) => `${f.by} turned maintenance mode off for ${f.host}`,
  "endpoint drained": (f) => `${f.by} drained ${f.endpoint} for ${f.upstream || "all upstreams"}`,
  "endpoint undrained": (f) => `${f.by} ended the drain of ${f.endpoint} for ${f.upstream || "all upstreams"}`,
  "region drained": (f) => `${f.by} drained the region ${f.drained_region} for ${f.upstream || "all upstreams"}`,
  "region undrained": (f) => `${f.by} ended the drain of the region ${f.drained_region} for ${f.upstream || "all upstreams"}`,
  "cache purged": (f) => `${f.by} purged responses of the route ${f.route} from the cache`,
  "trial began": (f) => `${f.by} started the canary rollout ${f.trial} for ${f.percent} % of the clients`,
  "trial grew": (f) => `The canary rollout ${f.trial} grew to ${f.percent} % of the clients`,
  "trial grown by a user": (f) => `${f.by} extended the canary rollout ${f.trial} to ${f.percent} % of the clients`,
  "trial ended": (f) => `The canary rollout ${f.trial} ended after ${lasting(f.after_ms)} with the result "${f.end.replaceAll("_", " ")}"${because(f.reason)}`,
};

export function sentenceOf({ message, fields }) {
  const text = knownSentence(message, fields ?? {}) ?? plainSentence(message, fields ?? {});
  return /[.!?]$/.test(text) ? text : `${text}.`;
}

// knownSentence returns undefined for an unknown message, or if a node of another version has left out a field.
function knownSentence(message, fields) {
  if (!Object.hasOwn(sentences, message)) return undefined;
  const optional = (name) => name === "reason" || name === "error";
  try {
    return sentences[message](new Proxy(fields, { get: (all, name) => all[name] ?? (optional(name) ? "" : lacks(name)) }));
  } catch {
    return undefined;
  }
}

function lacks(name) {
  throw new Error(`the event has no field ${name}`);
}

// plainSentence has the message, then the details in parentheses, then the cause.
function plainSentence(message, { error, reason, ...rest }) {
  const details = Object.entries(rest).filter(([, value]) => value !== "").map(([name, value]) => detailOf(name, value));
  const causes = [reason, error].filter(Boolean).map(textOf).join(": ");
  return `${message.charAt(0).toUpperCase()}${message.slice(1)}${details.length > 0 ? ` (${details.join(", ")})` : ""}${because(causes)}`;
}

function detailOf(name, value) {
  const isDuration = name.endsWith("_ms") && typeof value === "number";
  const label = (isDuration ? name.slice(0, -3) : name).replaceAll("_", " ");
  return `${label} ${isDuration ? `${Math.round(value) / 1000} s` : textOf(value)}`;
}

const textOf = (value) => (typeof value === "string" ? value : JSON.stringify(value));
