// The recent requests of all nodes that meet some conditions. Each row opens its trace.

import { address, go, hashOf, view } from "./address.js";
import { showCommonest } from "./commonest.js";
import { byID, el, keyed, put } from "./dom.js";
import { lasting, millis, several } from "./format.js";
import { linkTo } from "./links.js";
import { requestKey, requestRow } from "./requestrow.js";
import { get } from "./stream.js";

const form = byID("requests-form");
const update = keyed(byID("requests-body"), requestKey, make, () => {});
const listed = 200; // requests; enough to show which values are common
let latest = 0; // number of the last search: slower results of older searches are ignored

// requestsAddress returns the address of the list for some conditions.
export const requestsAddress = (conditions) => hashOf({ requests: new URLSearchParams(conditions) });

// requestsLink returns a link to the list for some conditions, which are an object or the query of GET /v1/requests.
export const requestsLink = (conditions, about, text = "requests") =>
  el("a", { class: "requests", href: requestsAddress(conditions), "aria-label": `List the requests of ${about}` }, text);

view("requests", load);

form.addEventListener("submit", (event) => {
  event.preventDefault();
  submit();
});

const entered = () => new URLSearchParams([...new FormData(form)].map(([name, value]) => [name, value.trim()]).filter(([, value]) => value));

const submit = () => go({ ...address(), requests: String(entered()) }, { again: ["requests"] });

async function load(query) {
  const mine = ++latest;
  if (query === undefined) return;
  const named = new URLSearchParams(query);
  for (const input of form.querySelectorAll("input")) input.value = named.get(input.name) ?? "";
  const conditions = entered();
  conditions.set("mesh", 1);
  conditions.set("limit", listed);
  put(byID("requests-count"), "searching on all nodes…", "soft");
  try {
    const list = await get(`/v1/requests?${conditions}`);
    if (mine === latest) show(list);
  } catch (error) {
    if (mine !== latest) return;
    update([]);
    showCommonest([], narrow);
    put(byID("requests-count"), error.message, "bad");
    put(byID("requests-rest"), "");
  }
}

// narrow adds a condition to the search.
function narrow(name, value) {
  form.elements[name].value = value;
  form.elements[name].focus();
  submit();
}

function show({ requests, more, nodes, unanswered }) {
  update(requests);
  showCommonest(requests, narrow);
  const found = requests.length === 0 ? "no request on record matches" : `${more ? "the newest " : ""}${several(requests.length, "request")}`;
  put(byID("requests-count"), found, "soft");
  const silent = unanswered.map((u) => `${u.node} did not respond: ${u.reason}.`);
  put(byID("requests-rest"), [...silent, nodes.length > 0 ? horizonOf(nodes) : ""].join(" "), silent.length > 0 ? "rest warn" : "rest");
}

// horizonOf says how far back the records go, at the node where that time is shortest.
function horizonOf(nodes) {
  const shortest = (field) => {
    const node = nodes.reduce((a, b) => (b[field] < a[field] ? b : a));
    return `${lasting(1000 * node[field])} (${node.node})`;
  };
  return `The records go back at least ${shortest("all_seconds")} for all requests, ${shortest("rejected_seconds")} for rejected and slow requests, and ${shortest("failed_seconds")} for failed requests.`;
}

function make(r) {
  return requestRow(r, [
    ["n", millis(r.duration_ms)],
    ["", r.route],
    ["", r.tenant && linkTo("tenant", r.tenant)],
    ["wide", r.client_ip],
    ["wide", r.attempts.at(-1)?.endpoint],
  ]);
}
