# A small load that shows whether the set-up works.
name: check
topics: 1
partitionsPerTopic: 10
keyDistributor: NO_KEY
messageSize: 1024
useRandomizedPayloads: true
randomBytesRatio: 0.5
randomizedPayloadPoolSize: 1000
producersPerTopic: 1
subscriptionsPerTopic: 1
consumerPerSubscription: 1
producerRate: 500
warmupDurationMinutes: 0
testDurationMinutes: 1
