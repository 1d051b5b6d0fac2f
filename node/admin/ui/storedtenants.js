// Stored tenants. There may be too many to send to the page, so the node searches them.

import { byID, fill, keyed, pill, put, rowOf } from "./dom.js";
import { several } from "./format.js";
import { linkTo } from "./links.js";
import { requestsLink } from "./requests.js";
import { onSearch } from "./search.js";
import { get } from "./stream.js";

const refreshAfter = 10_000; // ms
const typingPause = 200; // ms

const section = byID("stored");
const update = keyed(byID("stored-body"), (t) => t.name, () => rowOf(["", "", "", "fold", "", "act"]), change);
let asked = 0; // counts the requests, so that a late response is ignored
let askedAt = -Infinity;
let typing;

onSearch(() => {
  clearTimeout(typing);
  typing = setTimeout(load, typingPause);
});

// refresh loads the tenants again, unless they are recent.
export function refresh() {
  if (performance.now() - askedAt >= refreshAfter) load();
}

async function load() {
  const number = ++asked;
  askedAt = performance.now();
  const search = byID("search-text").value.trim();
  const query = new URLSearchParams({ search, limit: search ? 32 : 8 });
  try {
    const page = await get(`/v1/tenants?${query}`);
    if (number === asked) show(page, search);
  } catch (error) {
    if (number === asked) put(byID("stored-rest"), `could not load the tenants: ${error.message}`);
  }
}

function show({ tenants, total, next }, search) {
  section.hidden = total === 0;
  section.classList.toggle("unmatched", search !== "" && tenants.length === 0);
  update(tenants);
  put(byID("stored-count"), several(total, "tenant"));
  const none = tenants.length === 0 ? "nothing here matches the search" : "";
  put(byID("stored-rest"), next ? "and more: search by name to find them" : none);
}

function change({ cells }, t) {
  fill(cells[0], t.name, () => [linkTo("tenant", t.name)]);
  put(cells[1], t.plan);
  pill(cells[2], ...(t.suspended ? ["suspended", "warn"] : ["active", "good"]));
  put(cells[3], t.keys.map((key) => (key.expired ? `${key.name} (expired)` : key.name)).join(", ") || "none");
  put(cells[4], t.priority ?? "as the route");
  fill(cells[5], t.name, () => [requestsLink({ tenant: t.name }, `tenant ${t.name}`)]);
}
