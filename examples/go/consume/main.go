// Consume reads orders as a member of the group "kitchen", until Ctrl-C.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"os/signal"

	"github.com/twmb/franz-go/pkg/kgo"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()

	// By default, a new group starts at the first record.
	client, err := kgo.NewClient(
		kgo.SeedBrokers("localhost:9092"),
		kgo.ConsumerGroup("kitchen"),
		kgo.ConsumeTopics("orders"),
		kgo.AutoCommitMarks(),
	)
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close() // This commits, and hands the partitions to the other members.

	for {
		fetches := client.PollFetches(ctx)
		if ctx.Err() != nil {
			return
		}
		if err := fetches.Err(); err != nil {
			log.Fatal(err)
		}
		for _, order := range fetches.Records() {
			fmt.Printf("%s ordered %s\n", order.Key, order.Value)
			// Only marked records are committed, so a crash before this line repeats the record.
			client.MarkCommitRecords(order)
		}
	}
}
