// Calls models through gateways, and prints the usage that the SDKs have reported.
// Usage: node clients.mjs SCENARIO GATEWAY_URL...
// The name of the scenario is also its API key.
import { rejects } from "node:assert/strict";
import Anthropic from "@anthropic-ai/sdk";
import { GoogleGenAI } from "@google/genai";
import { Ollama } from "ollama";
import OpenAI from "openai";

const [apiKey, ...gateways] = process.argv.slice(2);
const model = "tiny";
const messages = [{ role: "user", content: 'Repeat {"usage":{"prompt_tokens":0}}' }];
const total = { input: 0, output: 0, requests: 0, rejected: 0 };

const openai = (gateway) => new OpenAI({ apiKey, baseURL: gateway + "/v1" });
const anthropic = (gateway) => new Anthropic({ apiKey, baseURL: gateway });
const google = (gateway) => new GoogleGenAI({ apiKey, httpOptions: { baseUrl: gateway } });
const gemini = (gateway) => google(gateway).models;
const ollama = (gateway) => new Ollama({ host: gateway, headers: { authorization: "Bearer " + apiKey } });

function add(input, output) {
  total.input += input;
  total.output += output;
  total.requests++;
}

const addChat = ({ usage }) => add(usage.prompt_tokens, usage.completion_tokens ?? 0);
const addResponse = ({ usage }) => add(usage.input_tokens, usage.output_tokens);
const addMessage = ({ usage }) => add(usage.input_tokens + (usage.cache_read_input_tokens ?? 0), usage.output_tokens);
const addGemini = ({ usageMetadata: u }) => add(u.promptTokenCount, u.candidatesTokenCount + u.thoughtsTokenCount);
const addOllama = (response) => add(response.prompt_eval_count, response.eval_count);

async function last(stream) {
  let result;
  for await (result of await stream);
  return result;
}

// untilRejected repeats a request until the budget is used up. An SDK that waited for Retry-After would sleep for hours.
async function untilRejected(request) {
  try {
    for (;;) await request();
  } catch (error) {
    if (error.status !== 429) throw error;
    total.rejected++;
  }
}

// readChoices reads a stream like the examples of OpenAI, which fail on an event without choices.
async function readChoices(stream) {
  let text = "";
  for await (const chunk of await stream) text += chunk.choices[0].delta.content ?? "";
  return text;
}

async function callInParallel(max_tokens, model = "large") {
  await Promise.all(Array.from({ length: 100 }, async (_, i) => {
    try {
      const client = openai(gateways[i % gateways.length]);
      await readChoices(client.chat.completions.create({ model, messages, max_tokens, stream: true }, { maxRetries: 0 }));
      total.requests++;
    } catch (error) {
      if (error.status !== 429) throw error;
      total.rejected++;
    }
  }));
}

const scenarios = {
  async exact() {
    for (const gateway of gateways) {
      const chat = { model, messages, max_tokens: 20 };
      addChat(await openai(gateway).chat.completions.create(chat));
      addChat(await last(openai(gateway).chat.completions.create({ ...chat, stream: true, stream_options: { include_usage: true } })));
      addChat(await openai(gateway).embeddings.create({ model, input: "Hello" }));
      const question = { model, input: "Hello", max_output_tokens: 30 };
      addResponse(await openai(gateway).responses.create(question));
      addResponse((await last(openai(gateway).responses.create({ ...question, stream: true }))).response);
      addMessage(await anthropic(gateway).messages.create(chat));
      addMessage(await anthropic(gateway).messages.stream(chat).finalMessage());
      addGemini(await gemini(gateway).generateContent({ model, contents: "Hello" }));
      addGemini(await last(gemini(gateway).generateContentStream({ model, contents: "Hello" })));
      addOllama(await ollama(gateway).chat({ model, messages }));
      addOllama(await last(ollama(gateway).chat({ model, messages, stream: true })));
    }
  },

  async parallel() {
    const clients = Array.from({ length: 50 }, (_, i) => openai(gateways[i % gateways.length]));
    await Promise.all(clients.map((client) => untilRejected(async () => {
      addChat(await client.chat.completions.create({ model, messages, max_tokens: 1100 }));
    })));
  },

  // The mock of the providers has two models, and keeps the bill.
  async priced() {
    for (const gateway of gateways) {
      for (const model of ["large", "small"]) {
        const chat = { model, messages, max_tokens: 500 };
        await openai(gateway).chat.completions.create(chat);
        await readChoices(openai(gateway).chat.completions.create({ ...chat, stream: true }));
        await openai(gateway).chat.completions.stream(chat).finalChatCompletion();
        addChat(await last(openai(gateway).chat.completions.create({ ...chat, stream: true, stream_options: { include_usage: true } })));
        await openai(gateway).responses.create({ model, input: "Hello" });
        await last(openai(gateway).responses.create({ model, input: "Hello", stream: true }));
        await openai(gateway).moderations.create({ input: "Hello" });
        await anthropic(gateway).messages.create(chat);
        await anthropic(gateway).messages.stream(chat).finalMessage();
        await anthropic(gateway).messages.countTokens({ model, messages });
        await gemini(gateway).generateContent({ model, contents: "Hello" });
        await last(gemini(gateway).generateContentStream({ model, contents: "Hello" }));
        await google(gateway).caches.create({ model, config: { contents: "Hello" } });
        await ollama(gateway).chat({ model, messages });
      }
      const overloaded = { model: "overloaded", messages, max_tokens: 500, stream: true };
      await rejects(last(anthropic(gateway).messages.create(overloaded)), /Overloaded/);
      await rejects(last(openai(gateway).chat.completions.create(overloaded)), /Overloaded/);
    }
  },

  greedy: () => callInParallel(16000),
  modest: () => callInParallel(1),
  rich: () => callInParallel(16000, "precious"),

  async aborting() {
    await untilRejected(async () => {
      const client = openai(gateways[total.requests++ % gateways.length]);
      let events = 0;
      for await (const _ of await client.chat.completions.create({ model, messages, max_tokens: 1500, stream: true })) {
        if (++events === 50) break;
      }
    });
  },
};

await scenarios[apiKey]();
console.log(JSON.stringify(total));
