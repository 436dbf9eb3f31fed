// ioredis and node-redis with TLS and a user.

const assert = require('node:assert/strict')
const { readFileSync } = require('node:fs')
const Redis = require('ioredis')
const { createClient } = require('redis')

async function main() {
  const [url, ca] = [`rediss://web:secret@127.0.0.1:${process.argv[2]}`, readFileSync('port.pem')]
  assert.equal(await new Redis(url, { tls: { ca } }).incr('app:n'), 1)
  const client = await createClient({ url, socket: { tls: true, ca } }).connect()
  assert.equal(await client.incr('app:n'), 2)
  console.log('ioredis and node-redis work')
  process.exit()
}

main()
