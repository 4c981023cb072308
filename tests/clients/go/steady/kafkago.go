// The producer and the consumer of kafka-go, which has no idempotence.
package main

import (
	"context"
	"log"
	"time"

	"github.com/segmentio/kafka-go"
)

func runKafkaGo() {
	reportVersion("github.com/segmentio/kafka-go")
	reader := kafka.NewReader(kafka.ReaderConfig{Brokers: servers, Topic: name, GroupID: name,
		HeartbeatInterval: heartbeatInterval, CommitInterval: commitInterval, MaxWait: time.Second,
		JoinGroupBackoff: backoff, SessionTimeout: 6 * time.Second, ErrorLogger: log.Default()})
	go func() {
		for {
			if message, err := reader.ReadMessage(context.Background()); err != nil {
				report("error poll", err)
			} else {
				report("received", string(message.Value), message.Offset)
			}
		}
	}()
	writer := kafka.Writer{Addr: kafka.TCP(servers...), Topic: name, Async: true,
		RequiredAcks: kafka.RequireAll, MaxAttempts: retries, ErrorLogger: log.Default(),
		Transport: &kafka.Transport{MetadataTTL: time.Second},
		Balancer:  kafka.BalancerFunc(func(m kafka.Message, _ ...int) int { return m.WriterData.(int) }),
		Completion: func(messages []kafka.Message, err error) {
			for _, message := range messages {
				reportDelivery(message.Value, err)
			}
		}}
	forEachInput(func(partition int32, value []byte) {
		message := kafka.Message{Value: value, WriterData: int(partition)}
		if err := writer.WriteMessages(context.Background(), message); err != nil {
			reportDelivery(value, err)
		}
	})
}
