// The most common paths, endpoints, tenants and clients in a list of requests.

import { byID, el } from "./dom.js";
import { byName, percent } from "./format.js";

const shownAtMost = 3;

// If a field has a condition, the list can be narrowed to one of its values.
const fields = [
  { title: "Paths", of: (r) => r.path },
  { title: "Endpoints", of: (r) => r.attempts.at(-1)?.endpoint },
  { title: "Tenants", of: (r) => r.tenant, condition: "tenant" },
  { title: "Clients", of: (r) => r.client_ip, condition: "client" },
];

// showCommonest calls narrow(condition, value) when the user picks a value.
export function showCommonest(requests, narrow) {
  byID("commonest").replaceChildren(...fields.flatMap((field) => columnOf(field, requests, narrow)));
}

function columnOf({ title, of, condition }, requests, narrow) {
  const groups = [...Map.groupBy(requests.filter(of), of)];
  if (groups.length === 0) return [];
  groups.sort(([a, ofA], [b, ofB]) => ofB.length - ofA.length || byName(a, b));
  const items = groups.slice(0, shownAtMost).map(([value, all]) => {
    const share = el("span", { class: "soft" }, percent(all.length / requests.length));
    if (!condition) return el("li", {}, share, el("code", {}, value));
    const button = el("button", { type: "button", "aria-label": `List only the requests of ${condition} ${value}` }, value);
    button.addEventListener("click", () => narrow(condition, value));
    return el("li", {}, share, button);
  });
  const heading = groups.length > shownAtMost ? `${title} (top ${shownAtMost} of ${groups.length})` : title;
  return [el("div", {}, el("h3", {}, heading), el("ol", {}, ...items))];
}
