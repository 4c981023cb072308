// kafka-node through the client scenarios. It sends Produce v2 and Fetch v2 at most.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { promisify } from 'node:util'
import kafka from 'kafka-node'
import { big, bootstrap, main, matrixValues, numbered, until } from './scenario.js'

const CODECS = { none: 0, gzip: 1 }
const READING = { fetchMaxBytes: 2 * big, fetchMaxWaitMs: 100, autoCommit: false }

const call = (object, method, ...args) => promisify(object[method]).apply(object, args)

async function connect () {
  const client = new kafka.KafkaClient({ kafkaHost: bootstrap })
  await once(client, 'ready')
  return client
}

async function create (topic, partitions) {
  const errors = await call(await connect(), 'createTopics', [{ topic, partitions, replicationFactor: 1 }])
  assert.deepEqual(errors, [])
}

async function send (topic, messages, codec = 'none', partition = 0) {
  const producer = new kafka.Producer(await connect(), { requireAcks: -1, ackTimeoutMs: 30000 })
  await call(producer, 'send', [{ topic, partition, messages, attributes: CODECS[codec] }])
}

function collect (consumer) {
  const got = []
  consumer.on('message', message => got.push(message))
  consumer.on('error', error => console.log(error))
  return got
}

const values = messages => messages.map(message => message.value)

// The plain consumer keeps its offsets with OffsetFetch v0 and OffsetCommit v0.
async function roundTrip (topic, wanted, codec) {
  await create(topic, 1)
  await send(topic, wanted, codec)
  const client = await connect()
  const consumer = new kafka.Consumer(client, [{ topic }], { ...READING, groupId: topic })
  const got = collect(consumer)
  await until('the messages', () => got.length >= wanted.length)
  assert.deepEqual(values(got), wanted)
  assert.deepEqual(got.map(message => message.offset), wanted.map((_, i) => i))
  await call(consumer, 'commit', true)
  const offset = new kafka.Offset(client)
  const committed = await call(client, 'sendOffsetFetchRequest', topic, [{ topic, partition: 0 }])
  assert.equal(committed[topic][0], wanted.length)
  assert.equal((await call(offset, 'fetchLatestOffsets', [topic]))[topic][0], wanted.length)
}

function member (topic) {
  const options = { ...READING, kafkaHost: bootstrap, groupId: topic, fromOffset: 'earliest' }
  return new kafka.ConsumerGroup({ ...options, sessionTimeout: 10000, heartbeatInterval: 300 }, topic)
}

async function take (topic, count) {
  const group = member(topic)
  const got = collect(group)
  await until(count + ' messages', () => got.length >= count)
  const offset = got[count - 1].offset + 1
  await call(group, 'sendOffsetCommitRequest', [{ topic, partition: 0, offset, metadata: '' }])
  await call(group, 'close', false)
  return values(got.slice(0, count))
}

await main({
  produce_consume: tag => roundTrip(tag, numbered('v', 0, 300)),
  compression: (tag, codec) => roundTrip(tag, matrixValues(codec, 200), codec),
  sizes: tag => roundTrip(tag, ['x', 'y'.repeat(big), 'z']),

  async rebalance (tag) {
    const owned = group => group.ready ? group.topicPayloads.length : 0
    await create(tag, 4)
    const first = member(tag)
    const byFirst = collect(first)
    await until('the first owns all', () => owned(first) === 4)
    const second = member(tag)
    const bySecond = collect(second)
    await until('each owns half', () => owned(first) === 2 && owned(second) === 2)
    for (const partition of [0, 1, 2, 3]) await send(tag, numbered('v', 0, 10), 'none', partition)
    await until('each reads half', () => byFirst.length === 20 && bySecond.length === 20)
    await call(second, 'close', false)
    await until('the first owns all again', () => owned(first) === 4)
  },

  async committed_write (tag) {
    await create(tag, 1)
    await send(tag, numbered('v', 0, 20))
    assert.deepEqual(await take(tag, 7), numbered('v', 0, 7))
  },

  async committed_read (tag) {
    assert.deepEqual(await take(tag, 13), numbered('v', 7, 20))
  }
})
