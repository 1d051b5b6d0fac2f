// The requests that all nodes send to the endpoints of all upstreams. In a large mesh, the nodes report only their
// busiest endpoints. The upstreams on the page are then asked for separately.

import { get } from "./stream.js";

const pause = (nodes) => 2000 + 80 * nodes; // ms; the same as for the traffic of routes
const maxNames = 200; // in the address of one request

export class EndpointTraffic {
  #changed;
  #wanted = []; // names of upstreams
  #known = new Map(); // upstream -> the rates of its endpoints
  #started = false;
  #loadedAt;

  unanswered = []; // names of the nodes whose requests are missing
  oldSince; // when the figures were loaded, if the last attempt to load them has failed
  incomplete = false; // the nodes have reported only their busiest endpoints

  // changed is called when there are new figures, with true if there were none before.
  constructor(changed) {
    this.#changed = changed;
  }

  // follow sets the upstreams that are on the page.
  follow(names) {
    this.#wanted = names;
    if (this.#started || names.length === 0) return;
    this.#started = true;
    this.#load();
  }

  // of returns the figures of an endpoint, or without an endpoint those of the whole upstream. It returns
  // undefined until they are loaded.
  of(upstream, endpoint) {
    const all = this.#known.get(upstream);
    return all && sum(endpoint ? all.filter((e) => e.url === endpoint.url && e.region === endpoint.region) : all);
  }

  async #load() {
    const isFirst = this.#known.size === 0;
    let nodes = 0;
    try {
      if (!document.hidden) {
        const names = this.#wanted.slice(0, maxNames);
        let now = await load([]);
        const known = Map.groupBy(now.endpoints, (e) => e.upstream);
        if (now.incomplete && names.length > 0) now = await load(names);
        const shown = Map.groupBy(now.endpoints, (e) => e.upstream);
        for (const name of names) known.set(name, shown.get(name) ?? []);
        this.#known = known;
        this.#loadedAt = Date.now();
        this.oldSince = undefined;
        this.unanswered = now.unanswered.map((u) => u.node);
        this.incomplete = (now.incomplete ?? false) || (shown.size < known.size && this.#wanted.length > maxNames);
        nodes = now.nodes + now.unanswered.length;
      }
    } catch {
      this.oldSince = this.#loadedAt;
    }
    setTimeout(() => this.#load(), pause(nodes));
    this.#changed(isFirst);
  }
}

const load = (names) => get(`/v1/traffic/endpoints?${new URLSearchParams([["mesh", 1], ...names.map((name) => ["upstream", name])])}`);

// sum adds the figures of endpoints. Their latencies are weighted by their successful requests.
function sum(endpoints) {
  const total = (of) => endpoints.reduce((all, e) => all + of(e), 0);
  const weight = (e) => (e.latency_ms > 0 ? e.rps - e.errors : 0);
  return {
    rps: total((e) => e.rps),
    errors: total((e) => e.errors),
    hanging: total((e) => e.hanging ?? 0),
    latency: total(weight) > 0 ? total((e) => e.latency_ms * weight(e)) / total(weight) : undefined,
    requests: total((e) => e.total_requests),
    failed: total((e) => e.total_errors),
  };
}
