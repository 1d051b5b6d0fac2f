// Stored tenants. There may be too many to send to the page, so the node searches them.

import { byID, fill, keyed, pill, put, rowOf } from "./dom.js";
import { several } from "./format.js";
import { linkTo } from "./links.js";
import { requestsLink } from "./requests.js";
import { markFound, onSearch, searchText } from "./search.js";
import { get } from "./stream.js";

const refreshAfter = 10_000; // ms
const typingPause = 200; // ms

const section = byID("stored");
const update = keyed(byID("stored-body"), (t) => t.name, () => rowOf(["", "", "", "fold", "", "act"]), change);
let askedAt = -Infinity;
let typing;
let listed = []; // the stored tenants on the page
let defined = []; // the tenants of the route table

onSearch(() => {
  clearTimeout(typing);
  typing = setTimeout(load, typingPause);
});

export function showTable(table) {
  defined = table.tenants ?? [];
  showSections();
}

// The link Tenants leads to the stored tenants if there are no others.
function showSections() {
  const hasOnlyStored = !section.hidden && defined.length === 0;
  byID("tenants").hidden = hasOnlyStored;
  byID("tenants-link").href = hasOnlyStored ? "#stored" : "#tenants";
}

// isTenant reports whether the search has found a tenant with exactly this name.
export const isTenant = (name) => [...defined, ...listed].some((t) => t.name === name);

// searchNow searches without waiting for more keys.
export function searchNow() {
  clearTimeout(typing);
  return load();
}

// refresh loads the tenants again, unless they are recent.
export function refresh() {
  if (performance.now() - askedAt >= refreshAfter) load();
}

async function load() {
  askedAt = performance.now();
  const search = searchText();
  const isWanted = () => search === searchText(); // the response to an earlier text may come late
  const query = new URLSearchParams({ search, limit: search ? 32 : 8 });
  try {
    const page = await get(`/v1/tenants?${query}`);
    const isExact = (t) => t.name === search;
    // The exact name may be on a later page.
    const exact = page.tenants.find(isExact) ?? (search && page.next ? await get(`/v1/tenants/${encodeURIComponent(search)}`).catch(() => ({})) : {});
    if (isWanted()) show({ ...page, tenants: [...[exact].filter(isExact), ...page.tenants] });
  } catch (error) {
    if (isWanted()) put(byID("stored-rest"), `could not load the tenants: ${error.message}`);
  }
}

function show({ tenants, total, next }) {
  section.hidden = total === 0;
  listed = tenants;
  showSections();
  markFound("stored", tenants.length);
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
