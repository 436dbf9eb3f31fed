// ioredis and node-redis go on when their node is killed.

const assert = require('node:assert/strict')
const { once } = require('node:events')
const Redis = require('ioredis')
const { createSentinel } = require('redis')

const sentinels = process.argv.slice(2).map((port) => ({ host: '127.0.0.1', port: Number(port) }))

async function survives(name, client) {
  for (let kills = 1; kills <= 4; kills++) {
    console.log('kill', (await client.info()).match(/tcp_port:(\d+)/)[1])
    await once(process.stdin, 'data')
    assert.equal(await client.incr(name), kills)
  }
  console.log(name, 'goes on')
}

async function main() {
  const ignore = () => {}
  await survives('ioredis', new Redis({ name: 'diskeyval', sentinels: [...sentinels] }).on('error', ignore))
  await survives('node-redis', await createSentinel({ name: 'diskeyval', sentinelRootNodes: sentinels }).on('error', ignore).connect())
  process.exit()
}

main()
