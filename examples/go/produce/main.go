// Produce writes three orders, and prints where the broker has stored each.
package main

import (
	"context"
	"fmt"
	"log"

	"github.com/twmb/franz-go/pkg/kgo"
)

func main() {
	// The client is idempotent by default, so a retry writes no duplicate.
	client, err := kgo.NewClient(
		kgo.SeedBrokers("localhost:9092"),
		kgo.DefaultProduceTopic("orders"),
	)
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()

	results := client.ProduceSync(context.Background(),
		kgo.KeyStringRecord("alice", "tea"),
		kgo.KeyStringRecord("carol", "coffee"),
		kgo.KeyStringRecord("alice", "cake"),
	)
	for _, result := range results {
		if result.Err != nil {
			log.Fatal(result.Err)
		}
		record := result.Record
		fmt.Printf("Stored in partition %d at offset %d\n", record.Partition, record.Offset)
	}
}
