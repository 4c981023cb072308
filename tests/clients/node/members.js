// The probe of ../test_seek.py for kafkajs: members.js SERVERS.
import { setTimeout } from 'node:timers/promises'
import kafkajs from 'kafkajs'

const kafka = new kafkajs.Kafka({
  brokers: process.argv[2].split(','),
  logLevel: kafkajs.logLevel.NOTHING
})

async function consume (member) {
  // kafkajs tries a dead coordinator six times, each after a fetch and a backoff, before it asks
  // for the new one. With the default times, that takes most of a minute.
  const consumer = kafka.consumer({
    groupId: 'g',
    heartbeatInterval: 300,
    sessionTimeout: 15000,
    maxWaitTimeInMs: 500,
    retry: { initialRetryTime: 100, maxRetryTime: 300 }
  })
  await consumer.connect()
  await consumer.subscribe({ topic: 't', fromBeginning: true })
  await consumer.run({
    autoCommitInterval: 100,
    eachMessage: async ({ partition, message }) => {
      console.log(`${member} ${partition} ${message.offset}`)
      await setTimeout(50)
    }
  })
}

await Promise.all([0, 1, 2].map(consume))
