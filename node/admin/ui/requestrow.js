// What all tables of requests have in common.

import { address, visit } from "./address.js";
import { byID, el, keyed, put, rowOf } from "./dom.js";
import { moment } from "./format.js";

export const requestKey = (r) => `${r.node} ${r.time} ${r.request_id}`;

// requestRow returns a row that opens the trace of a request. It begins with the time, the node and the status, and ends
// with the request. Each of columns is the class and the content of a cell in between.
export function requestRow(r, columns) {
  const row = rowOf(["", "", "", ...columns.map(([className]) => className), "fold rule"], "traced");
  const [time, node, status, ...rest] = row.cells;
  time.append(el("button", { type: "button", class: "expand", "aria-label": `Trace request ${r.request_id}` }, moment(r.time)));
  put(node, r.node);
  put(status, `${r.status} ${r.error ?? r.grpc_status ?? ""}${r.key_expired ? " (key expired)" : ""}`.trim(), r.failed ? "bad" : r.error ? "warn" : "");
  columns.forEach(([, content], i) => (content instanceof Node ? rest[i].append(content) : put(rest[i], content ?? "")));
  put(rest.at(-1), `${r.method} ${r.host}${r.path}`);
  row.addEventListener("click", ({ target }) => {
    if (getSelection().isCollapsed && !target.closest("a")) visit({ request: r.request_id }, time.firstChild); // selecting text is no click
  });
  return row;
}

// latestRequests returns the function that shows the latest requests in the body of a table. A request keeps its
// position while it has the focus or its trace is open, so that the user does not lose their place. columnsOf is for requestRow.
export function latestRequests(id, columnsOf) {
  const body = byID(id);
  const update = keyed(body, requestKey, (r) => requestRow(r, columnsOf(r)), (row, r) => (row.request = r));
  const isInUse = (row) => row.contains(document.activeElement) || row.request.request_id === address().request;
  return (requests) => {
    const kept = requests.length === 0 ? [] : [...body.rows].filter(isInUse);
    const all = requests.filter((r) => !kept.some((row) => requestKey(row.request) === requestKey(r)));
    for (const row of kept) all.splice(row.sectionRowIndex, 0, row.request);
    update(all);
  };
}

// missingFrom says which nodes have not contributed to some responses. It is empty if all have.
export function missingFrom(...responses) {
  const nodes = new Set(responses.flatMap((response) => response.unanswered.map((u) => u.node)));
  return nodes.size > 0 ? `The requests of ${[...nodes].join(", ")} are missing.` : "";
}
