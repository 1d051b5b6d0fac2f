// What all tables of requests have in common.

import { el, put, rowOf } from "./dom.js";
import { moment } from "./format.js";
import { trace } from "./trace.js";

export const requestKey = (r) => `${r.node} ${r.time} ${r.request_id}`;

// requestRow returns a row that opens the trace of a request. It begins with the time, the node and the status, and ends
// with the request. Each of columns is the class and the content of a cell in between.
export function requestRow(r, columns) {
  const row = rowOf(["", "", "", ...columns.map(([className]) => className), "fold rule"], "traced");
  const [time, node, status, ...rest] = row.cells;
  time.append(el("button", { type: "button", class: "expand", "aria-label": `Trace request ${r.request_id}` }, moment(r.time)));
  put(node, r.node);
  put(status, `${r.status} ${r.error ?? r.grpc_status ?? ""}`.trim(), r.failed ? "bad" : r.error ? "warn" : "");
  columns.forEach(([, content], i) => (content instanceof Node ? rest[i].append(content) : put(rest[i], content ?? "")));
  put(rest.at(-1), `${r.method} ${r.host}${r.path}`);
  row.addEventListener("click", ({ target }) => {
    if (getSelection().isCollapsed && !target.closest("a")) trace(r.request_id); // selecting text is no click
  });
  return row;
}

// missingFrom says which nodes have not contributed to some responses. It is empty if all have.
export function missingFrom(...responses) {
  const nodes = new Set(responses.flatMap((response) => response.unanswered.map((u) => u.node)));
  return nodes.size > 0 ? `The requests of ${[...nodes].join(", ")} are missing.` : "";
}
