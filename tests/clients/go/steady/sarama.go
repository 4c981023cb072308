// The producer and the consumer of sarama.
package main

import (
	"context"
	"log"
	"time"

	"github.com/IBM/sarama"
)

type handler struct{}

func (handler) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (handler) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (handler) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for message := range claim.Messages() {
		report("received", string(message.Value), message.Offset)
		session.MarkMessage(message, "")
	}
	return nil
}

func saramaConfig() *sarama.Config {
	c := sarama.NewConfig()
	c.Version = sarama.MaxVersion
	c.Net.MaxOpenRequests = 1
	c.Net.TLS.Config = tlsConfig()
	c.Net.TLS.Enable = c.Net.TLS.Config != nil
	c.Metadata.Retry.Max = retries
	c.Producer.Idempotent = true
	c.Producer.RequiredAcks = sarama.WaitForAll
	c.Producer.Partitioner = sarama.NewManualPartitioner
	c.Producer.Return.Successes = true
	c.Producer.Retry.Max = retries
	c.Producer.Retry.Backoff = backoff
	c.Consumer.Return.Errors = true
	c.Consumer.Retry.Backoff = backoff
	c.Consumer.Offsets.Initial = sarama.OffsetOldest
	c.Consumer.Offsets.AutoCommit.Interval = commitInterval
	c.Consumer.Group.Heartbeat.Interval = heartbeatInterval
	c.Consumer.Group.Rebalance.Retry.Backoff = backoff
	return c
}

func runSarama() {
	reportVersion("github.com/IBM/sarama")
	sarama.Logger = log.Default()
	producer, err := sarama.NewAsyncProducer(servers, saramaConfig())
	must(err)
	group, err := sarama.NewConsumerGroup(servers, name, saramaConfig())
	must(err)
	go func() {
		for {
			if err := group.Consume(context.Background(), []string{name}, handler{}); err != nil {
				report("error consume", err)
				time.Sleep(backoff)
			}
		}
	}()
	go func() {
		for {
			select {
			case message := <-producer.Successes():
				reportDelivery(message.Value.(sarama.ByteEncoder), nil)
			case failure := <-producer.Errors():
				reportDelivery(failure.Msg.Value.(sarama.ByteEncoder), failure.Err)
			case err := <-group.Errors():
				report("error consumer", err)
			}
		}
	}()
	forEachInput(func(partition int32, value []byte) {
		producer.Input() <- &sarama.ProducerMessage{Topic: name, Partition: partition,
			Value: sarama.ByteEncoder(value)}
	})
}
