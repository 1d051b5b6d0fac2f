// Exchanges events with meshgw-events in both directions. Every client library has its default settings.
// Usage: node exchange.js BROKER_URL EVENTS_URL SERVICE_PORT
// TestStockClientsExchangeEvents starts it, and names the queues, subjects and topics that are created here.
const assert = require("node:assert/strict");
const http = require("node:http");
const { buffer } = require("node:stream/consumers");
const { setTimeout: sleep } = require("node:timers/promises");
const zlib = require("node:zlib");
const { CloudEvent, HTTP, Kafka: KafkaBinding, Mode, emitterFor, httpTransport } = require("cloudevents");

const [brokerURL, eventsURL, servicePort] = process.argv.slice(2);

// Each broker returns the attribute prefix of its binding and a function that sends a message. It calls got with each
// message that meshgw-events publishes. A message has headers, a content type and a body.
const brokers = {
  async kafka(got) {
    const { Kafka } = require("kafkajs");
    const kafka = new Kafka({ brokers: [new URL(brokerURL).host] });
    const [admin, producer, consumer] = [kafka.admin(), kafka.producer(), kafka.consumer({ groupId: "shop" })];
    await Promise.all([admin.connect(), producer.connect(), consumer.connect()]);
    await admin.createTopics({ topics: ["shop.in", "shop.out", "inbound-dead"].map((topic) => ({ topic, numPartitions: 1, replicationFactor: 1 })) });
    await consumer.subscribe({ topic: "shop.out", fromBeginning: true });
    await consumer.run({
      eachMessage: async ({ message }) => {
        const headers = Object.fromEntries(Object.entries(message.headers).map(([name, value]) => [name, value.toString()]));
        got({ headers, type: headers["content-type"], body: message.value });
      },
    });
    const send = ({ headers, type, body }) =>
      producer.send({ topic: "shop.in", messages: [{ headers: { ...headers, ...(type && { "content-type": type }) }, value: body }] });
    return { prefix: "ce_", send };
  },

  async amqp(got) {
    const channel = await (await require("amqplib").connect(brokerURL)).createChannel();
    await channel.assertExchange("shop", "topic");
    for (const [queue, key] of [["shop-in", "in.#"], ["shop-out", "out.#"]]) {
      await channel.assertQueue(queue);
      await channel.bindQueue(queue, "shop", key);
    }
    await channel.consume("shop-out", (m) => {
      got({ headers: m.properties.headers, type: m.properties.contentType, body: m.content });
      channel.ack(m);
    });
    const send = ({ headers, type, body }) => channel.publish("shop", "in.created", Buffer.from(body), { headers, contentType: type });
    return { prefix: "cloudEvents:", send };
  },

  async nats(got) {
    const nats = require("@nats-io/transport-node");
    const { jetstream, jetstreamManager } = require("@nats-io/jetstream");
    const connection = await nats.connect({ servers: brokerURL });
    const [js, manager] = [jetstream(connection), await jetstreamManager(connection)];
    await manager.streams.add({ name: "SHOP", subjects: ["shop.>"] });
    await (await js.consumers.get("SHOP", { filter_subjects: "shop.out" })).consume({
      callback: (m) => {
        const headers = Object.fromEntries(m.headers.keys().map((name) => [name, m.headers.get(name)]));
        got({ headers, type: headers["Content-Type"] ?? headers["ce-datacontenttype"], body: Buffer.from(m.data) });
      },
    });
    const send = ({ headers, type, body }) => {
      const all = nats.headers();
      for (const [name, value] of Object.entries({ ...headers, ...(type && { "Content-Type": type }) })) all.set(name, value);
      return js.publish("shop.in", body, { headers: all });
    };
    return { prefix: "ce-", send };
  },
};

// The source and the subject change if anything on the way decodes or encodes them. The data is long enough for a
// producer to compress it.
const attributes = { specversion: "1.0", source: "/projects/shop%2Feu", type: "paid", subject: "Q3 report 100%.pdf", time: "2026-01-02T03:04:05.000Z", tenant: "acme" };
const data = { items: Array.from({ length: 20 }, (_, article) => ({ article, count: 1 })) };
const newEvent = (id) => new CloudEvent({ ...attributes, id, data, datacontenttype: "application/json" });

function check(event, id) {
  for (const [name, value] of Object.entries({ ...attributes, id })) assert.equal(event[name], value, `${name} of ${id}`);
  assert.deepEqual(event.data, data, `data of ${id}`);
}

async function until(what, get) {
  for (const end = Date.now() + 90_000; Date.now() < end; await sleep(20)) {
    const value = await get();
    if (value) return value;
  }
  throw new Error(`timed out waiting for ${what}`);
}

async function main() {
  const [consumed, delivered] = [[], []];
  http.createServer(async (request, response) => {
    delivered.push({ headers: request.headers, body: await buffer(request) });
    response.end();
  }).listen(servicePort, "127.0.0.1");
  const scheme = new URL(brokerURL).protocol.slice(0, -1);
  const { prefix, send } = await brokers[scheme]((message) => consumed.push(message));
  await until("/readyz", async () => (await fetch(`${eventsURL}/readyz`)).ok);
  const delivery = () => until("a delivery", () => delivered.shift());
  const deliveredEvent = async () => {
    const { headers, body } = await delivery();
    return HTTP.toEvent({ headers, body: body.toString() });
  };

  for (const mode of [Mode.BINARY, Mode.STRUCTURED]) {
    const emit = (topic, id) => emitterFor(httpTransport(`${eventsURL}/publish/${topic}`), { mode })(newEvent(id));

    await emit("orders", `sdk-to-sdk-${mode}`);
    check(await deliveredEvent(), `sdk-to-sdk-${mode}`);

    await emit("outbound", `sdk-to-client-${mode}`);
    const { headers, type, body } = await until("a message", () => consumed.shift());
    if (scheme === "kafka") {
      check(KafkaBinding.toEvent({ headers, value: body.toString() }), `sdk-to-client-${mode}`);
    } else if (mode === Mode.STRUCTURED) {
      assert.match(type, /^application\/cloudevents\+json/);
      check(JSON.parse(body), `sdk-to-client-${mode}`);
    } else {
      assert.match(type, /^application\/json/);
      const own = Object.entries(headers).filter(([name]) => name.startsWith(prefix));
      check({ ...Object.fromEntries(own.map(([name, value]) => [name.slice(prefix.length), value])), data: JSON.parse(body) }, `sdk-to-client-${mode}`);
    }
  }

  const headers = scheme === "kafka"
    ? JSON.parse(JSON.stringify(KafkaBinding.binary(newEvent("client-binary")).headers)) // KafkaJS rejects undefined values
    : Object.fromEntries(Object.entries({ ...attributes, id: "client-binary" }).map(([name, value]) => [prefix + name, value]));
  await send({ headers, type: "application/json", body: JSON.stringify(data) });
  check(await deliveredEvent(), "client-binary");

  const structured = HTTP.structured(newEvent("client-structured"));
  await send({ type: structured.headers["content-type"], body: structured.body });
  check(await deliveredEvent(), "client-structured");

  await send({ body: "no attributes" });
  const plain = await delivery();
  assert.deepEqual([plain.body.toString(), plain.headers["ce-type"]], ["no attributes", "message"]);

  await send({ headers: { "content-encoding": "gzip", "x-request-id": "7", "x-secret": "8" }, body: zlib.gzipSync("compressed") });
  const compressed = await delivery();
  assert.equal(zlib.gunzipSync(compressed.body).toString(), "compressed");
  assert.deepEqual(["content-encoding", "x-request-id", "x-secret"].map((name) => compressed.headers[name]), ["gzip", "7", undefined]);
}

main().then(() => process.exit(0), (error) => {
  console.error(error);
  process.exit(1);
});
