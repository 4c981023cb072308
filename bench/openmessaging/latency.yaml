# Latency at 50 MB/s, with keyed records.
name: latency
topics: 1
partitionsPerTopic: 100
keyDistributor: RANDOM_NANO
messageSize: 1024
useRandomizedPayloads: true
randomBytesRatio: 0.5
randomizedPayloadPoolSize: 1000
producersPerTopic: 4
subscriptionsPerTopic: 1
consumerPerSubscription: 4
producerRate: 50000
warmupDurationMinutes: 5
testDurationMinutes: 15
