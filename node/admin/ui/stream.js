// All calls to the node, with a token if the node requires one. Every call has a timeout.

import { isStale, markCurrent, markStale } from "./freshness.js";
import { askForToken } from "./token.js";

const tokenKey = "meshgw-token";

// How long the node may take to begin its response, in ms. Most calls wait for other nodes, but a poll does not.
const callTimeout = 20_000;
const pollTimeout = 3000;
const bodyTimeout = 20_000; // in addition, for a large response on a slow link

let pendingToken; // the user is asked only once, even if several requests need a token

async function send(path, options, timeout) {
  const late = new AbortController();
  const timer = setTimeout(() => late.abort(), timeout);
  const signal = AbortSignal.any([late.signal, AbortSignal.timeout(timeout + bodyTimeout)]);
  try {
    return await fetch(path, { ...options, signal, cache: "no-store", credentials: "omit" });
  } catch {
    throw new Error(`The node does not respond.${options.method ? " It may have made the change anyway." : ""}`);
  } finally {
    clearTimeout(timer);
  }
}

async function request(path, options = {}, timeout = callTimeout) {
  for (;;) {
    await pendingToken;
    const headers = { ...options.headers };
    const given = sessionStorage.getItem(tokenKey);
    if (given !== null) headers.Authorization = `Bearer ${given}`;
    const response = await send(path, { ...options, headers }, timeout);
    const mayNotRead = response.status === 403 && given !== null && options.method === undefined;
    if (response.status !== 401 && !mayNotRead) return response;
    const unknown = given === null ? "" : "The node does not accept this token.";
    const refusal = mayNotRead ? await read(response).catch((error) => `The node says: ${error.message}`) : unknown;
    if (pendingToken || sessionStorage.getItem(tokenKey) !== given) continue;
    sessionStorage.removeItem(tokenKey);
    pendingToken = askForToken(refusal, response.headers.get("X-Meshgw-Token-File")).then((token) => {
      sessionStorage.setItem(tokenKey, token);
      pendingToken = undefined;
    });
  }
}

async function read(response) {
  const body = await response.json().catch(() => {
    throw new Error(response.ok ? "The node's response is incomplete." : `The response has the status ${response.status}.`);
  });
  if (response.ok) return body;
  const message = [body.detail ?? body.title ?? `status ${response.status}`, ...(body.errors ?? []).map((e) => e.detail)].join("; ");
  throw Object.assign(new Error(message), { status: response.status });
}

// get returns the JSON of a path. Errors have the message of the node, and the status of its response.
export const get = async (path) => read(await request(path));

// getTagged also returns the entity tag, for a change of what was read.
export async function getTagged(path) {
  const response = await request(path, { headers: { Accept: "application/json" } });
  return { tag: response.headers.get("ETag"), body: await read(response) };
}

// post sends JSON and returns the response, like get.
export const post = async (path, body, headers = {}) =>
  read(await request(path, { method: "POST", body: JSON.stringify(body), headers: { "Content-Type": "application/json", ...headers } }));

const pollEvery = 1000; // ms
const firstPolls = 6; // they come sooner, because the node begins to collect its data at the first poll

// follow polls for events, and calls on(topic, data) for each. A stream would hold one of the six connections that all
// tabs share. connected() is called again after an error, or for another token, until its promise is fulfilled.
export async function follow(path, on, connected) {
  let after = "0";
  let connectedWith; // the token, or null for none
  for (let polls = 0; ; polls++) {
    try {
      const response = await request(`${path}&after=${isStale() ? 0 : after}`, { priority: "high" }, pollTimeout);
      if (!response.ok) await read(response);
      const events = (await response.text()).split("\n\n").map(fieldsOf);
      after = events[0].id;
      const token = sessionStorage.getItem(tokenKey);
      if (connectedWith !== token) {
        connectedWith = token;
        connected().catch(() => (connectedWith = undefined));
      }
      for (const event of events) dispatch(event, on);
      // A response alone does not make old figures current.
      const has = (topic) => events.some(({ event }) => event === topic);
      if (!isStale() || (has("traffic") && has("doctor"))) markCurrent();
    } catch (error) {
      if (error.status) markStale(error.message);
      else if (connectedWith !== undefined) await dropDeadConnections();
      connectedWith = undefined;
    }
    await new Promise((done) => setTimeout(done, polls < firstPolls ? pollEvery / 5 : pollEvery));
  }
}

// dropDeadConnections uses all idle connections at once. If a network has dropped them silently, they time out together
// instead of one at each poll.
const dropDeadConnections = () => Promise.allSettled(Array.from({ length: 6 }, () => send("/healthz", {}, pollTimeout)));

// fieldsOf parses a server-sent event, in which each field has one line.
const fieldsOf = (block) => Object.fromEntries(block.split("\n").map((line) => [line.split(":", 1)[0], line.slice(line.indexOf(":") + 2)]));

function dispatch({ event, data }, on) {
  try {
    if (data) on(event, JSON.parse(data));
  } catch (error) {
    reportError(error); // in the console; other topics go on
  }
}
