// Requests and server-sent events, with a token if the node requires one. The stream is
// read with fetch, because EventSource cannot send a token.

const tokenKey = "meshgw-token";

// askUser asks the user for a token and returns a promise of it. It gets whether the last one was wrong, and
// the file that has one for programs on the node's machine, if this is its browser.
let askUser;
let pendingToken;

export function onToken(f) {
  askUser = f;
}

function token(wrong, file) {
  pendingToken ??= askUser(wrong, file).then((given) => {
    sessionStorage.setItem(tokenKey, given);
    pendingToken = undefined;
  });
  return pendingToken;
}

async function request(path, options = {}) {
  for (;;) {
    const headers = { ...options.headers };
    const given = sessionStorage.getItem(tokenKey);
    if (given !== null) headers.Authorization = `Bearer ${given}`;
    const response = await fetch(path, { ...options, headers, cache: "no-store", credentials: "omit" });
    if (response.status !== 401) return response;
    if (sessionStorage.getItem(tokenKey) === given) {
      sessionStorage.removeItem(tokenKey);
      await token(given !== null, response.headers.get("X-Meshgw-Token-File"));
    } else if (pendingToken) {
      await pendingToken;
    }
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
// for each event, and state(className, text) when the connection changes.
export async function follow(path, on, state) {
  for (let pause = 1; ; pause = Math.min(2 * pause, 15)) {
    const stop = new AbortController();
    try {
      const response = await request(path, { signal: stop.signal });
      if (!response.ok) throw new Error(`status ${response.status}`);
      state("on", "live");
      pause = 0.5;
      await readEvents(response.body, on, stop);
    } catch {
      // the connection state is shown below
    }
    stop.abort();
    state("off", "no connection");
    await new Promise((done) => setTimeout(done, 1000 * pause * (0.75 + 0.5 * Math.random())));
    state("", "connecting");
  }
}

const silenceTimeout = 40_000; // ms; longer than the interval of the node's heartbeats

async function readEvents(body, on, stop) {
  const reader = body.pipeThrough(new TextDecoderStream()).getReader();
  let rest = "";
  let timer = setTimeout(() => stop.abort(), silenceTimeout);
  try {
    for (;;) {
      const { value, done } = await reader.read();
      if (done) return;
      clearTimeout(timer);
      timer = setTimeout(() => stop.abort(), silenceTimeout);
      const blocks = (rest + value).split("\n\n");
      rest = blocks.pop();
      for (const block of blocks) dispatch(block, on);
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
