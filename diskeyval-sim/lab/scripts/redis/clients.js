// Uses two nodes of one cluster through node-redis and ioredis: `npm install redis ioredis`, then
// `node clients.js PORT PORT`.
//
// Changes keys that begin with `js:`.

const assert = require('node:assert/strict')
const { once, EventEmitter } = require('node:events')
const { createClient } = require('redis')
const Redis = require('ioredis')

const [first, second] = process.argv.slice(2, 4)

async function nodeRedis() {
  const one = createClient({ url: `redis://127.0.0.1:${first}` })
  const two = createClient({ url: `redis://127.0.0.1:${second}` })
  await Promise.all([one.connect(), two.connect()])
  await one.set('js:a', '1', { EX: 100 })
  assert.equal(await two.get('js:a'), '1')
  assert.equal(await one.incr('js:a'), 2)
  assert.deepEqual(await one.multi().set('js:b', 'x').get('js:b').exec(), ['OK', 'x'])
  assert.deepEqual(await two.mGet(['js:a', 'js:none']), ['2', null])

  const told = new EventEmitter()
  const reader = one.duplicate()
  await reader.connect()
  await reader.subscribe('__keyevent@0__:del', (key) => told.emit('deleted', key))
  const deleted = once(told, 'deleted')
  await two.del('js:b')
  assert.deepEqual(await deleted, ['js:b'])
  await Promise.all([reader.close(), one.close(), two.close()])
}

async function ioredis() {
  const one = new Redis(first)
  const two = new Redis(second)
  assert.equal(await one.set('js:c', '5'), 'OK')
  assert.deepEqual(await two.pipeline().incr('js:c').get('js:c').exec(), [[null, 6], [null, '6']])
  await Promise.all([one.quit(), two.quit()])
}

nodeRedis()
  .then(ioredis)
  .then(() => console.log('node-redis and ioredis: all is well'))
