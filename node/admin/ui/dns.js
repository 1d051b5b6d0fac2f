// The answers that the node gives for the mesh's DNS zone.

import { byID, put } from "./dom.js";
import { several } from "./format.js";
import { list } from "./list.js";

const answerList = list("answer", ["fold", "", "", "fold"]);

export function showStatus({ dns, listen, node }) {
  byID("answers").hidden = !dns;
  byID("answers-link").hidden = !dns;
  if (!dns) return;
  const role = listen.dns ? `${node.name} answers on ${listen.dns}, with a TTL of ${dns.ttl_seconds} s.` : `${node.name} is not a name server. It would give these answers.`;
  put(byID("answers-about"), role);
  answerList(dns.answers.map(answerRow));
}

function answerRow(a) {
  const source = a.fallback ? ["no node is serving", "bad"] : [`${several(a.nodes, "node")} in ${a.region}`, "good"];
  const more = a.nodes > a.addresses.length ? ", …" : "";
  return { key: `${a.name} ${a.type}`, isProblem: a.fallback, cells: [a.name, a.type, source, a.addresses.join(", ") + more] };
}
