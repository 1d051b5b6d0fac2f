// Everything that an operator has drained: nodes, regions and endpoints.

import { byID } from "./dom.js";
import { moment } from "./format.js";
import { list } from "./list.js";
import { sideCall } from "./sidecall.js";

const showRows = list("drain", ["rule", "", "", "", "", "fold"]);

let nodes = [];
let regions = [];
let endpoints = [];

const refresh = sideCall("drains", "/v1/endpoints/drains", (all) => {
  endpoints = all.map((d) => rowOfDrain(d.url, d.keep_sessions ? "endpoint, except for sessions" : "endpoint", d));
  draw();
});

export function showMembers(members) {
  const drained = members.filter((m) => m.status === "alive" && m.node.state === "draining");
  nodes = drained.map(({ node }) => ({ key: `node ${node.name}`, cells: [node.name, "node", "all clients", "", "", ""] }));
  draw();
}

export function showStatus(status) {
  regions = (status.features?.["region-drains"] ?? []).map((d) => rowOfDrain(d.region, "region", d));
  if (endpoints.length > 0 || status.upstreams.some((u) => u.endpoints.some((e) => e.weight === 0))) refresh();
  draw();
}

const rowOfDrain = (name, kind, d) => ({ key: `${kind} ${name} ${d.upstream}`, cells: [name, kind, d.upstream || "all upstreams", moment(d.since), d.by, d.reason ?? ""] });

function draw() {
  const rows = [...regions, ...nodes, ...endpoints];
  byID("drains").hidden = rows.length === 0;
  showRows(rows);
}
