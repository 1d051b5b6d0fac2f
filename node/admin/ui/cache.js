// The response cache of the node that serves the page.

import { byID, keyed, put, rowOf } from "./dom.js";
import { bytes, count, percent } from "./format.js";

const classes = ["", "n", "n", "n", "n", "n", "n"];
const update = keyed(byID("cache-body"), (row) => row[0], () => rowOf(classes), (tr, row) => row.forEach((text, i) => put(tr.cells[i], text)));

export function showStatus(s) {
  const c = s.features?.cache;
  byID("cache").hidden = !c;
  if (!c) return;
  const all = c.hits + c.revalidated + c.misses;
  const ratio = all > 0 ? percent(c.hits / all) : "–";
  update([[s.node.name, ratio, count(c.hits), count(c.revalidated), count(c.misses), count(c.entries), `${bytes(c.bytes)} of ${bytes(c.capacity)}`]]);
}
