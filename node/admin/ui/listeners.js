// The listeners and the certificates of this node.

import { few, lasting } from "./format.js";
import { list } from "./list.js";

const listenerList = list("listener", ["", "", "", "", "fold"]);
const certificateList = list("certificate", ["fold", "", "", "fold"]);

let status;
let configured = []; // the listeners of the route table
let certificates = [];
let certified = new Set(); // the names of all certificates
let covering = new Set(); // the wildcard hosts that match one of these names

// wildcardsOf returns the wildcard hosts of routes that match a name, such as *.example.com and *.com.
const wildcardsOf = (name) => [...name.matchAll(/\./g)].map((dot) => `*${name.slice(dot.index)}`);

export function showStatus(now) {
  status = now;
  draw();
}

export function showTable(table) {
  configured = table.listeners ?? [];
  draw();
}

export function showCertificates(now) {
  certificates = now;
  certified = new Set(now.flatMap((c) => c.names.map((name) => name.toLowerCase())));
  covering = new Set([...certified].flatMap(wildcardsOf));
  draw();
}

// hasTLS reports whether this node has a certificate for a route, and a listener that can use it.
export function hasTLS({ hosts = ["*"], listeners }) {
  const isPlain = (name) => name === "http" || configured.some((l) => l.name === name && !l.tls);
  const isCertified = (host) => (host === "*" ? certificates.length > 0 : certified.has(host) || covering.has(host) || certified.has(host.replace(/^[^.]*/, "*")));
  return !listeners?.every(isPlain) && hosts.some((host) => isCertified(host.toLowerCase()));
}

function draw() {
  if (!status) return;
  const open = new Map(Object.entries({ http: status.listen.http, https: status.listen.https, ...status.listen.more }).filter(([, address]) => address));
  const specs = new Map(configured.map((l) => [l.name, l]));
  listenerList([...new Set([...open.keys(), ...specs.keys()])].map((name) => listenerRow(name, open.get(name), specs.get(name))));
  const lacking = new Map((status.certificates?.lacking ?? []).map((c) => [c.name, c]));
  const missing = [...lacking.values()].filter((c) => !c.until);
  certificateList([
    ...missing.map((c) => ({ key: c.name, isProblem: true, cells: [c.name, "–", ["missing", c.problem ? "bad" : "warn"], c.problem ?? "automatic; being requested"] })),
    ...certificates.map((c) => certificateRow(c, c.automatic ? lacking.get(c.names[0])?.problem : undefined)),
    ...onDemandRows(status.certificates?.on_demand),
  ]);
}

// There may be thousands of names on demand, so they share one row. A customer's failed name is not a problem of the mesh.
function onDemandRows(names) {
  if (!names) return [];
  const counts = `${names.waiting} waiting, ${names.failed} failed, ${names.refused} refused`;
  const problems = [names.problem, names.account_problem, names.stalled && `the last ${names.stalled} renewals were refused or have failed`].filter(Boolean);
  const state = [`${names.valid} valid`, problems.length ? "warn" : "good"];
  return [{ key: "on demand", isProblem: problems.length > 0, cells: ["names on demand", "–", state, [counts, ...problems].join(" · ")] }];
}

// spec is missing for a listener of the node's settings, and address for a listener that this node has not opened.
function listenerRow(name, address, spec) {
  const failure = status.routes.pending.find((p) => p.kind === "listener" && p.name === name)?.reason;
  const protocol = spec ? protocolOf(spec) : name === "http" || name === "https" ? name.toUpperCase() : "–";
  const state = failure ? ["failed", "bad"] : address ? ["open", "good"] : [spec.region ? `only in ${spec.region}` : "not open", ""];
  return { key: name, isProblem: failure, cells: [name, address ?? spec.address, protocol, state, [few(spec?.hosts ?? ["all"]), failure].filter(Boolean).join(" · ")] };
}

const protocolOf = ({ protocol, tls }) => (protocol === "tcp" ? (tls ? "TCP with TLS" : "TCP") : tls ? "HTTPS" : "HTTP");

const expiresSoon = 14 * 86_400_000; // ms; only for certificates that an operator has to renew

function certificateRow(c, problem) {
  const left = Date.parse(c.until) - Date.now();
  const level = left <= 0 ? "bad" : problem || (!c.automatic && left < expiresSoon) ? "warn" : "good";
  const renewal = problem ? `failed: ${problem}` : c.automatic ? `automatic${c.renew ? `, on ${day(c.renew)}` : ""}` : "manual";
  return { key: `${c.names.join(" ")} ${c.until}`, isProblem: level !== "good", cells: [few(c.names) || "(no name)", day(c.until), [left <= 0 ? "expired" : `valid for ${lasting(left)}`, level], renewal] };
}

const day = (time) => new Date(time).toLocaleDateString([], { day: "numeric", month: "short", year: "numeric" });
