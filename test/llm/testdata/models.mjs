// Calls a route with by_model through the official SDKs.
// Usage: node models.mjs GATEWAY_URL...
import { rejects } from "node:assert/strict";
import Anthropic from "@anthropic-ai/sdk";
import OpenAI from "openai";

const gateways = process.argv.slice(2);
const chat = (model, size = 1 << 10) => ({ model, max_tokens: 10, messages: [{ role: "user", content: "abc ".repeat(size / 4) }] });
const openai = (apiKey, gateway = gateways[0]) => new OpenAI({ apiKey, baseURL: gateway + "/v1", maxRetries: 0 }).chat.completions;
const anthropic = (apiKey) => new Anthropic({ apiKey, baseURL: gateways[0], maxRetries: 0 }).messages;

for (let i = 0; i < 200; i++) {
  const size = i % 20 === 0 ? 5 << 20 : 1 << 10;
  await openai("pro", gateways[i % gateways.length]).create(chat("large-1", size));
}

for (const client of [openai("free"), anthropic("free")]) {
  await rejects(client.create(chat("large-1")), { status: 403, message: /This plan does not include the requested model/ });
  await rejects(client.create(chat("other")), { status: 404, message: /does not offer the requested model/ });
  await rejects(client.create(chat("small-1"), { query: { model: "large-1" } }), { status: 400, message: /another model in its query/ });
}
await rejects(openai("free").create(chat("other")), { code: "model_not_found" });
