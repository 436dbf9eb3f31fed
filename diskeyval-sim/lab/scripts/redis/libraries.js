// Locks, limiters and messages of Node.js libraries, through two nodes.

const assert = require("node:assert/strict");
const { once } = require("node:events");
const { createServer } = require("node:http");
const { createAdapter } = require("@socket.io/redis-adapter");
const express = require("express");
const { rateLimit } = require("express-rate-limit");
const Redis = require("ioredis");
const { RedisStore } = require("rate-limit-redis");
const { RateLimiterRedis } = require("rate-limiter-flexible");
const { default: Redlock } = require("redlock");
const { Server } = require("socket.io");
const { io } = require("socket.io-client");

const clients = process.argv.slice(2, 4).map((port) => new Redis(port, "127.0.0.1"));

async function listen(server) {
  await once(server.listen(0, "127.0.0.1"), "listening");
  return `http://127.0.0.1:${server.address().port}`;
}

async function redlock() {
  const [one, two] = clients.map((client) => new Redlock([client], { retryCount: 0 }));
  const lock = await one.acquire(["job"], 30000);
  await assert.rejects(two.acquire(["job"], 30000));
  await (await lock.extend(30000)).release();
  assert.equal(await two.using(["job"], 30000, async () => 7), 7);
}

async function rateLimiterFlexible() {
  const limiters = clients.map(
    (storeClient) => new RateLimiterRedis({ storeClient, points: 5, duration: 600 }),
  );
  const tries = await Promise.allSettled(
    Array.from({ length: 40 }, (_, nth) => limiters[nth % 2].consume("user")),
  );
  assert.equal(tries.filter(({ value }) => value).length, 5);
  assert.equal(tries.filter(({ reason }) => reason?.msBeforeNext > 0).length, 35);
}

async function rateLimitRedis() {
  const codes = [];
  for (const client of clients) {
    const store = new RedisStore({ sendCommand: (...words) => client.call(...words) });
    const app = express().use(rateLimit({ windowMs: 600000, limit: 3, store }), (_, response) =>
      response.end(),
    );
    const url = await listen(createServer(app));
    codes.push((await fetch(url)).status, (await fetch(url)).status);
  }
  assert.deepEqual(codes, [200, 200, 200, 429]);
}

async function socketIo() {
  const subscribers = clients.map((client) => client.duplicate());
  const servers = clients.map(
    (client, nth) =>
      new Server(createServer(), { adapter: createAdapter(client, subscribers[nth]) }),
  );
  await Promise.all(subscribers.map((subscriber) => subscriber.ping()));
  servers[1].on("connection", (socket) => socket.join("room"));
  const browser = io(await listen(servers[1].httpServer));
  await once(browser, "connect");
  servers[0].to("room").emit("news", "hello");
  assert.deepEqual(await once(browser, "news"), ["hello"]);
}

async function main() {
  for (const each of [redlock, rateLimiterFlexible, rateLimitRedis, socketIo]) {
    await each();
    console.log(each.name, "works");
  }
  process.exit();
}

main();
