// The application of ../steady_clients.py for kafkajs: steady.js SERVERS NAME.
import { createRequire } from 'node:module'
import { createInterface } from 'node:readline'
import { setTimeout } from 'node:timers/promises'
import kafkajs from 'kafkajs'

const [servers, name] = process.argv.slice(2)
const report = (...words) => console.log(words.join(' ').replace(/\s+/g, ' '))
const describe = error => `${error.name}: ${error.message}`
// The consumer looks for another coordinator only when it has used up its retries and restarts.
const retry = { initialRetryTime: 100, maxRetryTime: 300 }
const kafka = new kafkajs.Kafka({
  brokers: servers.split(','),
  retry,
  logLevel: kafkajs.logLevel.WARN,
  logCreator: () => ({ log }) => console.error(JSON.stringify(log))
})

async function consume () {
  const consumer = kafka.consumer({
    groupId: name, sessionTimeout: 6000, heartbeatInterval: 200, maxWaitTimeInMs: 500, retry
  })
  consumer.on(consumer.events.CRASH, ({ payload }) =>
    report('error', payload.restart ? 'restart' : 'crash', describe(payload.error)))
  await consumer.connect()
  await consumer.subscribe({ topic: name, fromBeginning: true })
  await consumer.run({
    eachMessage: async ({ message }) => report('received', message.value, message.offset)
  })
}

// A failed call is repeated unchanged, because the next one reuses its sequence numbers.
async function deliver (producer, messages) {
  while (true) {
    try {
      return await producer.send({ topic: name, messages })
    } catch (error) {
      report('error send', describe(error))
      await setTimeout(retry.maxRetryTime)
    }
  }
}

// Each call is for one partition. The retry of a call for several skips the brokers that have
// responded, and so drops the records of a partition whose leadership has moved to one of them.
async function produce () {
  const producer = kafka.producer({
    idempotent: true,
    maxInFlightRequests: 1,
    createPartitioner: kafkajs.Partitioners.DefaultPartitioner,
    retry: { ...retry, retries: 1000 }
  })
  await producer.connect()
  const queues = []
  createInterface({ input: process.stdin }).on('line', async line => {
    const [partition, value] = line.split(' ')
    const queue = queues[partition] ??= []
    if (queue.push({ partition: Number(partition), value }) > 1) return
    while (queue.length > 0) {
      const messages = [...queue]
      await deliver(producer, messages)
      for (const { value } of messages) report('acked', value)
      queue.splice(0, messages.length)
    }
  })
}

report('version', createRequire(import.meta.url)('kafkajs/package.json').version)
await Promise.all([consume(), produce()])
