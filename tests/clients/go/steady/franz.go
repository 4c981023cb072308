// The producer and the consumer of franz-go.
package main

import (
	"context"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func runFranz() {
	reportVersion("github.com/twmb/franz-go")
	options := context.Background()
	if os.Getenv("STEADY_PROTOCOL") == "consumer" {
		//lint:ignore SA1029 franz-go looks this key up as a plain string.
		options = context.WithValue(options, "opt_in_kafka_next_gen_balancer_beta", true)
	}
	settings := []kgo.Opt{kgo.SeedBrokers(servers...),
		kgo.WithContext(options), kgo.DialTLSConfig(tlsConfig()),
		kgo.WithLogger(kgo.BasicLogger(os.Stderr, kgo.LogLevelWarn, nil)),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MetadataMinAge(backoff),
		kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.RetryBackoffFn(func(int) time.Duration { return backoff }),
		kgo.ConsumerGroup(name), kgo.ConsumeTopics(name),
		kgo.HeartbeatInterval(heartbeatInterval), kgo.AutoCommitInterval(commitInterval)}
	if os.Getenv("STEADY_RETRY_EOF") != "" {
		settings = append(settings, kgo.AlwaysRetryEOF())
	}
	client, err := kgo.NewClient(settings...)
	must(err)
	go func() {
		for {
			fetches := client.PollFetches(context.Background())
			fetches.EachError(func(_ string, _ int32, err error) { report("error poll", err) })
			fetches.EachRecord(func(r *kgo.Record) { report("received", string(r.Value), r.Offset) })
		}
	}()
	forEachInput(func(partition int32, value []byte) {
		client.Produce(context.Background(), &kgo.Record{Topic: name, Partition: partition, Value: value},
			func(_ *kgo.Record, err error) { reportDelivery(value, err) })
	})
}
