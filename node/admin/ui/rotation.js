// Takes nodes and endpoints out of rotation, and puts them back.

import { ask, notify } from "./actions.js";
import { few, several } from "./format.js";
import { get, getTagged, post } from "./stream.js";

const pause = (ms) => new Promise((done) => setTimeout(done, ms));

export function drainNode(name, others) {
  ask({
    title: `Drain ${name}?`,
    text: `Load balancers and other nodes stop sending it requests. It finishes the requests in progress. ${others > 0 ? `${several(others, "other node")} of its region ${others === 1 ? "stays" : "stay"} in service.` : "It is the last node of its region in service: its clients need another region."}`,
    label: "Drain",
    change: async () => {
      await post(`/v1/nodes/${encodeURIComponent(name)}/drain`, {});
      return `${name} is draining`;
    },
  });
}

export function undrainNode(name) {
  ask({
    title: `Undrain ${name}?`,
    text: "It gets requests again.",
    label: "Undrain",
    change: async () => {
      await post(`/v1/nodes/${encodeURIComponent(name)}/undrain`, {});
      return `${name} gets requests again`;
    },
  });
}

export async function drainEndpoint(url) {
  const { warnings } = await beginDrain(url, true);
  ask({
    warnings,
    title: `Drain ${url}?`,
    text: "All nodes stop sending it new requests. This page says when it has finished its requests and can be stopped. Undrain it when it should get requests again.",
    label: "Drain",
    change: async () => {
      const { version } = await beginDrain(url, false);
      followDrain(url, version).catch((error) => notify(`${url} may still get requests. ${error.message}`));
      return `${url} is draining`;
    },
  });
}

// beginDrain returns the warnings about a drain, and the version of the route table. A node of 0.10.0
// knows a drain only as the weight 0, so the table is changed instead while the mesh has such a member.
async function beginDrain(url, isDryRun) {
  try {
    const { warnings, routes_version: version } = await post(`/v1/endpoints/drain?dry_run=${isDryRun}`, { url });
    return { warnings, version };
  } catch (error) {
    if (error.status !== 409) throw error;
  }
  const { warnings = [], version } = await setWeight(url, () => 0, isDryRun ? { dry_run: true } : { message: `drain ${url}` });
  const detail = "A node runs meshgw 0.10.0, so this drain is the weight 0 in the route table. A rollback, or a route file that has the endpoint, ends it.";
  return { warnings: [...warnings, { detail }], version };
}

export async function undrainEndpoint(url) {
  const { weights, unknown, hasZero } = await weightsBeforeDrain(url);
  const detail = "the history does not have the previous weight, so the endpoint gets the default weight. To set another weight, run meshgw endpoint undrain with --weight.";
  ask({
    warnings: unknown.map((name) => ({ object: `upstream/${name}`, detail })),
    title: `Undrain ${url}?`,
    text: unknown.length > 0 ? "It gets requests again." : "It gets requests again, with the weight that it had before it was drained.",
    label: "Undrain",
    change: async () => {
      if (hasZero) await setWeight(url, (name, weight) => (weight === 0 ? weights.get(name) : weight), { message: `undrain ${url}` });
      const { drains, unconfirmed = [] } = await post("/v1/endpoints/undrain", { url });
      if (!hasZero && drains.length === 0) throw new Error(`${url} has no drain of its own`);
      return unconfirmed.length > 0 ? `${url} gets requests again, but ${few(unconfirmed)} did not confirm that` : `${url} gets requests again`;
    },
  });
}

const same = (a, b) => a.replace(/\/+$/, "") === b.replace(/\/+$/, "");
const findEndpoint = (upstream, url) => (upstream.endpoints ?? []).find((e) => same(e.url, url));

// setWeight changes the weight of an endpoint in all upstreams that have it. weightIn returns the
// weight for an upstream's name and the current weight. setWeight does nothing if another user
// changes the table meanwhile.
async function setWeight(url, weightIn, options) {
  const { body: table, tag } = await getTagged("/v1/routes");
  const upstreams = (table.upstreams ?? []).filter((u) => findEndpoint(u, url));
  if (upstreams.length === 0) throw new Error(`no upstream has an endpoint ${url}`);
  for (const u of upstreams) {
    for (const e of u.endpoints) {
      if (same(e.url, url)) Object.assign(e, { weight: weightIn(u.name, e.weight), keep_sessions: undefined });
    }
  }
  return post(`/v1/routes?${new URLSearchParams(options)}`, { upstreams }, { "If-Match": tag });
}

// weightsBeforeDrain returns the last weight other than 0 that an endpoint had in each upstream;
// undefined is the default. unknown names the upstreams for which the history lacks that weight.
// hasZero says whether the route table gives the endpoint the weight 0 anywhere.
async function weightsBeforeDrain(url) {
  const [table, history] = await Promise.all([get("/v1/routes"), get("/v1/routes/history")]);
  const changes = history.flatMap((changeset) => changeset.changes).filter((c) => c.kind === "upstream");
  const weights = new Map();
  const unknown = [];
  for (const u of (table.upstreams ?? []).filter((u) => findEndpoint(u, url))) {
    const earlier = changes.filter((c) => c.name === u.name).map((c) => JSON.parse(c.before ?? "{}"));
    const endpoint = [u, ...earlier].map((version) => findEndpoint(version, url)).find((e) => e?.weight !== 0);
    if (endpoint) weights.set(u.name, endpoint.weight);
    else unknown.push(u.name);
  }
  const hasZero = (table.upstreams ?? []).some((u) => (u.endpoints ?? []).some((e) => same(e.url, url) && e.weight === 0));
  return { weights, unknown, hasZero };
}

// followDrain tells when no node or Envoy uses the endpoint any more.
async function followDrain(url, version) {
  for (let tries = 0; tries < 600; tries++) {
    await pause(1000);
    const use = await get(`/v1/endpoints?url=${encodeURIComponent(url)}`);
    const busy = use.nodes.filter((n) => n.routes_version < version || n.weight > 0 || n.keeps_sessions || n.inflight > 0);
    const open = use.nodes.reduce((sum, n) => sum + n.inflight, 0);
    const envoys = use.late_envoys ?? [];
    if (busy.length + use.unanswered.length + envoys.length === 0 && !use.envoy_wait_ms) {
      notify(`${url} can be stopped: no node sends it requests`);
      return;
    }
    if (use.unanswered.length > 0) notify(`${url} may still get requests from ${few(use.unanswered.map((u) => u.node))}, which ${use.unanswered.length === 1 ? "does" : "do"} not respond`);
    else if (busy.length === 0) notify(`${url} may still get requests from ${few(envoys) || "Envoy"}`);
    else notify(`${url} is draining: ${several(open, "open request")} at ${few(busy.map((n) => n.node))}`);
  }
}
