// ioredis and node-redis go on at another node when their own is killed, frozen or cut off.

const assert = require("node:assert/strict");
const { once } = require("node:events");
const { setTimeout } = require("node:timers/promises");
const Redis = require("ioredis");
const { createSentinel } = require("redis");

const sentinels = process.argv.slice(2).map((port) => ({ host: "127.0.0.1", port: Number(port) }));

async function tell(line) {
  console.log(line);
  await once(process.stdin, "data");
}

async function servingPort(store) {
  for (;;) {
    try {
      await store.set("k", "v");
      return (await store.info("server")).match(/tcp_port:(\d+)/)[1];
    } catch {
      await setTimeout(100);
    }
  }
}

async function survives(name, store) {
  for (const fault of ["kill", "freeze", "cut"]) {
    const port = await servingPort(store);
    await tell(`${fault} ${port}`);
    assert.notEqual(await servingPort(store), port);
    await tell(`went-on ${name}`);
  }
}

async function main() {
  const ignore = () => {};
  const timeouts = { socketTimeout: 3000, sentinelCommandTimeout: 2000, connectTimeout: 2000 };
  await survives(
    "ioredis",
    new Redis({ name: "diskeyval", sentinels: [...sentinels], ...timeouts }).on("error", ignore),
  );
  const options = { socket: { socketTimeout: 3000, connectTimeout: 2000 }, pingInterval: 1000 };
  const store = createSentinel({
    name: "diskeyval",
    sentinelRootNodes: sentinels,
    nodeClientOptions: options,
    sentinelClientOptions: options,
  });
  await survives("node-redis", await store.on("error", ignore).connect());
  process.exit();
}

main();
