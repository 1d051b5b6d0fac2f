// An MCP client that knows only the server's URL, and perhaps a token from an earlier run. It prints the scopes for
// which it asks the user, and the result of a tool. Usage: node client.mjs URL [TOKEN]
import { UnauthorizedError } from "@modelcontextprotocol/sdk/client/auth.js";
import { Client } from "@modelcontextprotocol/sdk/client/index.js";
import { StreamableHTTPClientTransport } from "@modelcontextprotocol/sdk/client/streamableHttp.js";

const [url, token] = process.argv.slice(2);
const redirectUrl = "http://127.0.0.1/callback"; // never called, because the redirect is not followed
const saved = { tokens: token && { access_token: token, token_type: "Bearer" } };
const authProvider = {
  redirectUrl,
  clientMetadata: { redirect_uris: [redirectUrl] },
  clientInformation: () => ({ client_id: "assistant" }),
  tokens: () => saved.tokens,
  saveTokens: (tokens) => void (saved.tokens = tokens),
  codeVerifier: () => saved.verifier,
  saveCodeVerifier: (verifier) => void (saved.verifier = verifier),
  async redirectToAuthorization(page) {
    console.log("asked for", page.searchParams.get("scope"));
    const response = await fetch(page, { redirect: "manual" });
    saved.code = new URL(response.headers.get("location")).searchParams.get("code");
  },
};

const newTransport = () => new StreamableHTTPClientTransport(new URL(url), { authProvider });
const client = new Client({ name: "assistant", version: "1" });
const first = newTransport();
try {
  await client.connect(first);
} catch (error) {
  if (!(error instanceof UnauthorizedError)) throw error;
  await first.finishAuth(saved.code);
  await client.connect(newTransport());
}
console.log((await client.callTool({ name: "greet" })).content[0].text);
await client.close();
