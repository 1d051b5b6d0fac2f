// Knows when the node last sent anything, and keeps old figures from looking current.

import { byID, put } from "./dom.js";
import { moment } from "./format.js";

const staleAfter = 4000; // ms; the page polls every second

let lastData; // undefined until the first data
let timer = setTimeout(markStale, staleAfter);
let refusal = "";

export const isStale = () => document.body.classList.contains("stale");

// markCurrent records that the node has just sent something.
export function markCurrent() {
  lastData = Date.now();
  refusal = "";
  clearTimeout(timer);
  timer = setTimeout(markStale, staleAfter);
  document.body.classList.remove("stale");
  byID("stale").hidden = true;
  put(byID("connection"), "live", "connection on");
}

// markStale shows the notice. why is the node's message, if it has refused the connection.
export function markStale(why = refusal) {
  refusal = why;
  clearTimeout(timer);
  if (!lastData && byID("token").open) return;
  const age = lastData ? `The node has sent no data since ${moment(lastData)}. The figures on this page are from that time.` : "The node has sent no data yet.";
  document.body.classList.add("stale");
  byID("stale").hidden = false;
  put(byID("stale"), `${age} ${why && `It says: ${why}`}`.trim());
  put(byID("connection"), lastData ? `no connection since ${moment(lastData)}` : "no connection", "connection off");
}
