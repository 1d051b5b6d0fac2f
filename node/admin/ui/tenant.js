// The card of one tenant: its plan, its quotas, its last rejected and failed requests and its keys.

import { identityOf, limitsOf } from "./clients.js";
import { byID, el, fill, put } from "./dom.js";
import { count, dateAndTime, lasting, millis, percent } from "./format.js";
import { amountOf } from "./limits.js";
import { Panel, rowsIn } from "./panel.js";
import { latestRequests, missingFrom, requestKey } from "./requestrow.js";
import { requestsLink } from "./requests.js";
import { get } from "./stream.js";

const requestsShown = 10;
const clientErrorsShown = 5;
const searched = 100; // requests for each status filter, because not all of them are rejections
const forbidden = 403;
const clientClosed = 499;
const unavailable = 503;

let defined = new Map(); // the tenants of the route table, by name
let routes = new Map();

export const panel = new Panel("tenant", { load, show });

const updateQuotas = rowsIn("tenant-quotas", ["", "", "n", "", "fold soft"], (q) => q.name, changeQuota);
const updateRejections = latestRequests("tenant-rejections", (r) => [["", limitOf(r)], ["", r.key_name]]);
const updateErrors = latestRequests("tenant-errors", (r) => [["n", millis(r.duration_ms)], ["", r.route]]);
const updateKeys = rowsIn("tenant-keys", ["", "fold", "", ""], (key) => `${key.name} ${key.revoked}`, changeKey);

export function showTable(table) {
  defined = new Map(table.tenants?.map((t) => [t.name, t]));
  routes = new Map(table.routes?.map((r) => [r.name, r]));
  panel.reload();
}

async function load(name) {
  const path = `/v1/tenants/${encodeURIComponent(name)}`;
  // The card is useful without its quotas or its requests, so the node's refusals are shown in their place.
  const part = (address) => get(address).catch((error) => (error.status ? { error } : Promise.reject(error)));
  const list = (conditions) => part(`/v1/requests?${new URLSearchParams({ tenant: name, ...conditions, mesh: 1, limit: searched })}`);
  // Each kind has its own search, so that many requests of one kind do not hide the others.
  const kinds = [{ status: "4xx", has_error: true }, { status: unavailable, has_error: true }, { status: "failed" }, { status: "4xx" }];
  const [tenant, usage, ...lists] = await Promise.all([defined.get(name) ?? get(path), part(`${path}/usage`), ...kinds.map(list)]);
  return { tenant, usage, lists };
}

function show({ tenant, usage, lists, error } = {}) {
  byID("tenant-body").hidden = !tenant;
  put(byID("tenant-about"), tenant ? (defined.has(tenant.name) ? "defined in the route table" : "stored in the mesh") : "");
  if (!tenant) {
    updateRejections([]);
    updateErrors([]);
    const text = error?.status === 404 ? "There is no such tenant." : error?.message;
    panel.say(text ?? "loading…", error ? "warn" : "soft");
    return;
  }
  const requests = requestsOf(tenant, lists);
  const rejections = requests.filter(isRejection).slice(0, requestsShown);
  const failures = requests.filter((r) => r.failed && !isRejection(r)).slice(0, requestsShown);
  const clientErrors = requests.filter((r) => !r.failed && !r.error && r.status !== clientClosed).slice(0, clientErrorsShown);
  panel.say([verdictOf(tenant, rejections[0]), failureOf(failures[0])].join(" ").trim(), "warn");
  updateErrors([...failures, ...clientErrors]);
  put(byID("tenant-errors-rest"), failures.length + clientErrors.length === 0 ? "No such request is on record." : "");
  const facts = [...factsOf(tenant), ...balancesOf(usage)];
  fill(byID("tenant-facts"), JSON.stringify(facts), () => facts.map(([term, value]) => el("div", {}, el("dt", {}, term), el("dd", {}, value))));
  showQuotas(usage);
  showRejections(tenant, rejections, lists);
  const revoked = tenant.revoked_keys ?? [];
  updateKeys([...(tenant.keys ?? []), ...revoked]);
  put(byID("tenant-keys-rest"), tenant.keys?.length === 0 ? `The tenant has no ${revoked.length > 0 ? "valid " : ""}keys.` : "");
  byID("tenant-keys").closest(".part").hidden = !tenant.keys;
}

// isRejection reports whether the gateway itself has turned a request down.
const isRejection = (r) => Boolean(r.error) && (r.status === unavailable || (r.status >= 400 && r.status < clientClosed));

// requestsOf returns the requests of all lists, the newest first. It leaves out those of a removed tenant with the same name.
function requestsOf(tenant, lists) {
  const all = new Map(lists.flatMap((list) => list.requests ?? []).map((r) => [requestKey(r), r]));
  const since = tenant.created ? Date.parse(tenant.created) : 0;
  return [...all.values()].filter((r) => Date.parse(r.time) >= since).sort(newestFirst);
}

// Date.parse keeps only milliseconds, and a quick client sends several requests in one.
const fractionOf = (r) => Number(/\.\d+/.exec(r.time)?.[0] ?? 0);
const newestFirst = (a, b) => Date.parse(b.time) - Date.parse(a.time) || fractionOf(b) - fractionOf(a);

const ago = (r) => `${lasting(Date.now() - Date.parse(r.time))} ago`;

const failureOf = (r) => (r ? `A request last failed ${ago(r)}, with ${`${r.status} ${r.error ?? r.grpc_status ?? ""}`.trim()} on route ${r.route}.` : "");

// limitOf returns the name that a request's limit has among the quotas, without the plan or tenant that has its own rate.
const limitOf = (r) => r.limit?.split("@")[0];

// verdictOf says why the gateway rejects the tenant's requests. It is empty if nothing shows that it does.
function verdictOf(tenant, last) {
  if (tenant.suspended) return "The tenant is suspended, so its requests are rejected.";
  if (!last) return "";
  const cause = last.limit ? `The limit ${limitOf(last)}` : "The gateway";
  return `${cause} last rejected a request ${ago(last)}, with ${last.status} ${last.error}${last.key_expired ? `, because the key ${last.key_name} has expired` : ""}. ${ruleOf(tenant, last)}`.trim();
}

// ruleOf states the limit or the plans that have rejected a request, if the page knows them.
function ruleOf(tenant, r) {
  if (r.limit) return amountOf(r.limit) && `It allows ${amountOf(r.limit)}.`;
  const plans = routes.get(r.route)?.plans ?? [];
  const lacksPlan = r.status === forbidden && plans.length > 0 && !plans.includes(tenant.plan);
  return lacksPlan ? `The route ${r.route} allows only ${plans.length === 1 ? "the plan" : "the plans"} ${plans.join(", ")}.` : "";
}

// ownQuotasOf describes the amounts that replace those of the plan.
function ownQuotasOf(quotas) {
  const amounts = ({ quota, overage }) => [quota !== undefined && count(quota), overage !== undefined && `overage ${count(overage)}`].filter(Boolean).join(" and ");
  return Object.entries(quotas).map(([limit, own]) => `${limit} ${amounts(own)}`).join(", ");
}

const termsOf = ({ plan, quotas }) => [plan && `plan ${plan}`, quotas && `own quotas: ${ownQuotasOf(quotas) || "none"}`].filter(Boolean).join("; ");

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
    ["Own quotas", t.quotas && ownQuotasOf(t.quotas)],
    ...(t.pending ?? []).map((change) => [`From ${dateAndTime(change.from)}`, termsOf(change)]),
  ];
  return facts.filter(([, value]) => value);
}

const balancesOf = ({ limits = [] }) => limits.filter((q) => q.credits).map((q) => [`Prepaid balance of ${q.name}`, count(q.credits.balance)]);

function showQuotas({ limits = [], warnings = [], error }) {
  updateQuotas(limits);
  const none = limits.length === 0 ? "No hourly, daily or monthly quota applies to this tenant." : "";
  put(byID("tenant-quotas-rest"), error?.message ?? [none, ...warnings].join(" ").trim(), error || warnings.length > 0 ? "rest warn" : "rest");
}

function changeQuota(cells, q) {
  const whole = q.credits ? Math.max(q.limit, q.used + q.remaining) : q.limit; // prepaid credits extend the quota
  const share = whole > 0 ? q.used / whole : 1;
  put(cells[0], q.name);
  fill(cells[1], true, () => [el("span", {}, el("i")), el("span")]);
  const [meter, text] = cells[1].children;
  meter.className = share >= 0.8 ? "meter warn" : "meter";
  meter.firstChild.style.width = `${Math.min(100, 100 * share).toFixed(0)}%`;
  put(text, `${count(q.used)} of ${count(whole)} (${percent(share)})`);
  put(cells[2], count(q.remaining), q.remaining === 0 ? "n warn" : "n");
  put(cells[3], q.resets ? dateAndTime(q.resets) : "refills steadily");
  const notes = [
    q.rate,
    q.credits && `${count(q.credits.drawn)} of ${count(q.credits.granted - q.credits.withdrawn)} prepaid credits used`,
    q.extra > 0 && `plus ${count(q.extra)} extra`,
    q.overage > 0 && `overage ${count(q.overage)}`,
    q.cost && `counts ${q.cost}`,
    q.scope !== "mesh" && `for each ${q.scope}`,
    q.shadow && "not enforced",
  ];
  put(cells[4], notes.filter(Boolean).join(" · "));
}

function showRejections({ name, revoked_keys: revoked = [] }, rejections, lists) {
  updateRejections(rejections);
  const error = lists.find((list) => list.error)?.error;
  const state = error?.message ?? `${rejections.length === 0 ? "No rejected request is on record." : ""} ${missingFrom(...lists)}`;
  const [last] = revoked;
  const unlisted = last
    ? `Requests with an unknown or revoked key get 401, but are not listed here. The key ${last.name} was revoked on ${dateAndTime(last.revoked)}.`
    : "A request with an unknown key has no tenant, so it is not listed here.";
  fill(byID("tenant-rejections-rest"), `${name} ${state} ${unlisted}`, () => [
    `${state} ${unlisted} `,
    requestsLink({ tenant: name }, `tenant ${name}`, "List all requests"),
  ]);
}

function changeKey(cells, key) {
  put(cells[0], key.name);
  put(cells[1], key.revoked ? "" : (key.scopes?.join(", ") ?? "all routes of the plan"));
  put(cells[2], key.created ? dateAndTime(key.created) : "");
  if (key.revoked) put(cells[3], `revoked on ${dateAndTime(key.revoked)}`, "warn");
  else put(cells[3], key.expires ? `${dateAndTime(key.expires)}${key.expired ? " (expired)" : ""}` : "never", key.expired ? "warn" : "");
}
