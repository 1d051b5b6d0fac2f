// How a member stands, in one word: by gossip, and by whether it responds to calls. A busy
// node can be too slow for gossip, and is not dead.

let responding = new Set();
let silent = new Map();
let stopped = []; // the members that have left the mesh in good order
let called = 0; // when the results of the last calls arrived

const changed = new Map(); // name -> its status, and when this page saw it change

// Calls can have been made so long before their results arrive. They say nothing about a
// member whose status has changed since.
const callTime = 4000; // ms

export function showTraffic(now) {
  called = Date.now();
  responding = new Set(now.nodes.map((n) => n.node));
  silent = new Map(now.unanswered.map((u) => [u.node, u.reason]));
}

export const stoppedNames = () => stopped.map((m) => m.node.name);
export const stoppedRegions = () => stopped.map((m) => m.node.region).filter(Boolean);

export function showMembers(members) {
  stopped = members.filter((m) => m.status === "left");
  for (const m of members) {
    const before = changed.get(m.node.name);
    if (before?.status !== m.status) changed.set(m.node.name, { status: m.status, at: before ? Date.now() : 0 });
  }
}

const levels = { serving: "good", shedding: "warn", draining: "warn", starting: "warn" };

// stateOf returns the word for the state that a node reports, with its class.
export const stateOf = (state) => ({ word: state === "shedding" ? "overloaded" : state, level: levels[state] ?? "" });

// standing returns the word for a member with its class, whether it is in service, whether its
// figures are current, and why if that needs to be said. A lost node is not red, because other
// nodes may be serving its clients.
export function standing(m) {
  const name = m.node.name;
  const known = called > (changed.get(name)?.at ?? 0) + callTime;
  if (m.status !== "alive") {
    if (known && responding.has(name)) return { word: "busy", level: "warn", inService: true, current: true, why: "It responds to calls, but too slowly for gossip." };
    return { word: m.status, level: "warn", isLost: true, inService: false, current: false };
  }
  if (known && silent.has(name)) {
    const busy = m.load.cpu >= 0.8 || m.node.state === "shedding";
    return { word: busy ? "busy" : "no response", level: "warn", isLost: !busy, inService: busy, current: true, why: silent.get(name) };
  }
  const state = m.node.state; // empty for stock Serf agents, and before the first report
  const { word, level } = stateOf(state);
  return { word: word || "alive", level, inService: state !== "draining" && state !== "starting", current: state !== "" };
}
