// The security probe (see ../test_security.py) for kafkajs.
import assert from 'node:assert'
import { readFileSync } from 'node:fs'
import kafkajs from 'kafkajs'

const BATCH = 20
const setting = name => process.env['PROBE_' + name]
const file = name => setting(name) && readFileSync(setting(name))
const topic = setting('TOPIC')
const kafka = new kafkajs.Kafka({
  brokers: [setting('SERVER')],
  logLevel: kafkajs.logLevel.ERROR,
  retry: { retries: setting('SECONDS') > 0 ? 5 : 0 },
  reauthenticationThreshold: 500,
  ssl: setting('CA') && { ca: file('CA'), cert: file('IDENTITY'), key: file('IDENTITY') },
  sasl: setting('MECHANISM') && {
    mechanism: setting('MECHANISM').toLowerCase(),
    username: setting('USER'),
    password: setting('SECRET'),
    oauthBearerProvider: async () => ({ value: setting('SECRET') })
  }
})

const producer = kafka.producer({ createPartitioner: kafkajs.Partitioners.DefaultPartitioner })
await producer.connect()
const end = Date.now() + 1000 * setting('SECONDS')
let sent = 0
do {
  const messages = Array.from({ length: BATCH }, () => ({ value: String(sent++) }))
  await producer.send({ topic, messages })
} while (Date.now() < end)

const consumer = kafka.consumer({ groupId: topic, maxWaitTimeInMs: 100, retry: { retries: 10 } })
let received = 0
await consumer.connect()
await consumer.subscribe({ topic, fromBeginning: true })
await consumer.run({
  eachMessage: async ({ message }) => {
    assert.equal(message.value.toString(), String(received++))
    if (received === sent) process.exit(0)
  }
})
