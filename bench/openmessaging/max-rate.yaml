# The highest rate: with 0, the benchmark searches for it.
name: max-rate
topics: 1
partitionsPerTopic: 100
keyDistributor: NO_KEY
messageSize: 1024
useRandomizedPayloads: true
randomBytesRatio: 0.5
randomizedPayloadPoolSize: 1000
producersPerTopic: 4
subscriptionsPerTopic: 1
consumerPerSubscription: 4
producerRate: 0
warmupDurationMinutes: 5
testDurationMinutes: 15
