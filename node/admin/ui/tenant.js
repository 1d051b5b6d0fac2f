// The card of one tenant: its plan, its quotas, its last rejected requests and its keys.

import { identityOf, limitsOf } from "./clients.js";
import { byID, el, fill, keyed, put } from "./dom.js";
import { count, dateAndTime, lasting, percent } from "./format.js";
import { Panel, rowsIn } from "./panel.js";
import { missingFrom, requestKey, requestRow } from "./requestrow.js";
import { requestsLink } from "./requests.js";
import { get } from "./stream.js";

const rejectionsShown = 10;
const searched = 100; // requests for each status filter, because not all of them are rejections
const clientClosed = 499;
const unavailable = 503;

let defined = new Map(); // the tenants of the route table, by name

export const panel = new Panel("tenant", { load, show });

const updateQuotas = rowsIn("tenant-quotas", ["", "", "n", "", "fold soft"], (q) => q.name, changeQuota);
const updateRejections = keyed(byID("tenant-rejections"), requestKey, (r) => requestRow(r, [["", limitOf(r)], ["", r.key_name]]), () => {});
const updateKeys = rowsIn("tenant-keys", ["", "", ""], (key) => key.name, changeKey);

export function showTable(table) {
  defined = new Map(table.tenants?.map((t) => [t.name, t]));
  panel.reload();
}

async function load(name) {
  const path = `/v1/tenants/${encodeURIComponent(name)}`;
  // The card is useful without its quotas or its requests, so their errors are shown in their place.
  const part = (address) => get(address).catch((error) => ({ error }));
  const listWith = (status) => part(`/v1/requests?${new URLSearchParams({ tenant: name, status, mesh: 1, limit: searched })}`);
  const [tenant, usage, ...lists] = await Promise.all([defined.get(name) ?? get(path), part(`${path}/usage`), listWith("4xx"), listWith(unavailable)]);
  return { tenant, usage, lists };
}

function show({ tenant, usage, lists, error } = {}) {
  byID("tenant-body").hidden = !tenant;
  put(byID("tenant-about"), tenant ? (defined.has(tenant.name) ? "defined in the route table" : "stored in the mesh") : "");
  if (!tenant) {
    const text = error?.status === 404 ? "There is no such tenant." : error?.message;
    panel.say(text ?? "loading…", error ? "warn" : "soft");
    return;
  }
  const rejections = lastRejections(lists);
  panel.say(verdictOf(tenant, rejections), "warn");
  const facts = factsOf(tenant);
  fill(byID("tenant-facts"), JSON.stringify(facts), () => facts.map(([term, value]) => el("div", {}, el("dt", {}, term), el("dd", {}, value))));
  showQuotas(usage);
  showRejections(tenant.name, rejections, lists);
  updateKeys(tenant.keys ?? []);
  put(byID("tenant-keys-rest"), tenant.keys?.length === 0 ? "The tenant has no keys." : "");
  byID("tenant-keys").closest(".part").hidden = !tenant.keys;
}

// isRejection leaves out the requests whose client has left, and those that a service itself has answered with 503.
const isRejection = (r) => (r.status === unavailable ? Boolean(r.error) : r.status !== clientClosed);

// lastRejections returns the newest rejections of all lists, starting with the newest.
function lastRejections(lists) {
  const rejections = lists.flatMap((list) => list.requests ?? []).filter(isRejection);
  rejections.sort((a, b) => Date.parse(b.time) - Date.parse(a.time));
  return rejections.slice(0, rejectionsShown);
}

// limitOf returns the name that a request's limit has among the quotas, without the plan or tenant that has its own rate.
const limitOf = (r) => r.limit?.split("@")[0];

// verdictOf says why the gateway rejects the tenant's requests. It is empty if nothing shows that it does.
function verdictOf(tenant, rejections) {
  if (tenant.suspended) return "The tenant is suspended, so its requests are rejected.";
  const last = rejections.find((r) => r.error);
  if (!last) return "";
  const cause = last.limit ? `The limit ${limitOf(last)}` : "The gateway";
  return `${cause} last rejected a request ${lasting(Date.now() - Date.parse(last.time))} ago, with ${last.status} ${last.error}.`;
}

function factsOf(t) {
  const facts = [
    ["Plan", t.plan || "none"],
    ["State", t.suspended ? "suspended" : "active"],
    ["Billing day", t.billing_day ?? "calendar month"],
    ["Priority", t.priority ?? "as the route"],
    ["Cell", t.cell],
    ["Regions", t.regions?.join(", ")],
    ["Identified by", t.identify && identityOf(t.identify)],
    ["Own limits", t.limits && limitsOf(t.limits)],
  ];
  return facts.filter(([, value]) => value);
}

function showQuotas({ limits = [], warnings = [], error }) {
  updateQuotas(limits);
  const none = limits.length === 0 ? "No hourly, daily or monthly quota applies to this tenant." : "";
  put(byID("tenant-quotas-rest"), error?.message ?? [none, ...warnings].join(" ").trim(), error || warnings.length > 0 ? "rest warn" : "rest");
}

function changeQuota(cells, q) {
  const share = q.limit > 0 ? q.used / q.limit : 1;
  put(cells[0], q.name);
  fill(cells[1], true, () => [el("span", {}, el("i")), el("span")]);
  const [meter, text] = cells[1].children;
  meter.className = share >= 0.8 ? "meter warn" : "meter";
  meter.firstChild.style.width = `${Math.min(100, 100 * share).toFixed(0)}%`;
  put(text, `${count(q.used)} of ${count(q.limit)} (${percent(share)})`);
  put(cells[2], count(q.remaining), q.remaining === 0 ? "n warn" : "n");
  put(cells[3], q.resets ? dateAndTime(q.resets) : "refills steadily");
  const notes = [
    q.rate,
    q.extra > 0 && `plus ${count(q.extra)} extra`,
    q.overage > 0 && `overage ${count(q.overage)}`,
    q.cost && `counts ${q.cost}`,
    q.scope !== "mesh" && `for each ${q.scope}`,
    q.shadow && "not enforced",
  ];
  put(cells[4], notes.filter(Boolean).join(" · "));
}

function showRejections(name, rejections, lists) {
  updateRejections(rejections);
  const error = lists.find((list) => list.error)?.error;
  const state = error?.message ?? `${rejections.length === 0 ? "No rejected request is on record." : ""} ${missingFrom(...lists)}`;
  fill(byID("tenant-rejections-rest"), `${name} ${state}`, () => [
    `${state} A request with an unknown key has no tenant, so it is not listed here. `,
    requestsLink({ tenant: name }, `tenant ${name}`, "List all requests"),
  ]);
}

function changeKey(cells, key) {
  put(cells[0], key.name);
  put(cells[1], dateAndTime(key.created));
  put(cells[2], key.expires ? `${dateAndTime(key.expires)}${key.expired ? " (expired)" : ""}` : "never", key.expired ? "warn" : "");
}
