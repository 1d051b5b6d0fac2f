// Calls a route without credits through OpenAI's SDK, with its default retries.
// Usage: node credits.mjs GATEWAY_URL
import { equal, rejects } from "node:assert/strict";
import OpenAI from "openai";

let calls = 0;
const countingFetch = (...args) => {
  calls++;
  return fetch(...args);
};
const client = new OpenAI({ apiKey: "unpaid", baseURL: process.argv[2] + "/v1", fetch: countingFetch });
const chat = { model: "small", messages: [{ role: "user", content: "Hello" }] };

await rejects(client.chat.completions.create(chat), { status: 402, code: "no_credits", message: /No credits are left/ });
equal(calls, 1);
