// Requests and server-sent events, with a token if the node requires one. The stream is
// read with fetch, because EventSource cannot send a token.

import { isStale, markCurrent, markStale } from "./freshness.js";
import { askForToken } from "./token.js";

const tokenKey = "meshgw-token";

let pendingToken; // the user is asked only once, even if several requests need a token

async function request(path, options = {}) {
  for (;;) {
    await pendingToken;
    const headers = { ...options.headers };
    const given = sessionStorage.getItem(tokenKey);
    if (given !== null) headers.Authorization = `Bearer ${given}`;
    const response = await fetch(path, { ...options, headers, cache: "no-store", credentials: "omit" });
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
  const body = await response.json();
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

// follow reads the event stream and reconnects when it breaks. It calls on(topic, data)
// for each event, and connected() for each connection.
export async function follow(path, on, connected) {
  for (let pause = 1; ; pause = Math.min(2 * pause, 15)) {
    const stop = new AbortController();
    let refusal = "";
    try {
      const response = await request(path, { signal: stop.signal });
      if (!response.ok) await read(response);
      connected();
      pause = 0.5;
      await readEvents(response.body, on, stop);
    } catch (error) {
      if (error.status) refusal = error.message;
    }
    stop.abort();
    markStale(refusal);
    await new Promise((done) => setTimeout(done, 1000 * pause * (0.75 + 0.5 * Math.random())));
  }
}

const reconnectAfter = 15_000; // ms of silence

async function readEvents(body, on, stop) {
  const reader = body.pipeThrough(new TextDecoderStream()).getReader();
  let rest = "";
  let timer = setTimeout(() => stop.abort(), reconnectAfter);
  let hasOldRates = isStale(); // a new connection does not make them current
  try {
    for (;;) {
      const { value, done } = await reader.read();
      if (done) return;
      clearTimeout(timer);
      timer = setTimeout(() => stop.abort(), reconnectAfter);
      const blocks = (rest + value).split("\n\n");
      rest = blocks.pop();
      for (const block of blocks) dispatch(block, on);
      hasOldRates &&= !blocks.some((block) => block.startsWith("event: traffic\n"));
      if (!hasOldRates) markCurrent();
    }
  } finally {
    clearTimeout(timer);
  }
}

function dispatch(block, on) {
  let topic = "message";
  let data = "";
  for (const line of block.split("\n")) {
    if (line.startsWith("event: ")) topic = line.slice(7);
    if (line.startsWith("data: ")) data += line.slice(6);
  }
  if (data === "") return;
  try {
    on(topic, JSON.parse(data));
  } catch (error) {
    reportError(error); // in the console; other topics go on
  }
}
