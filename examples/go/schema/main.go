// Schema registers an Avro schema, writes a payment with it, and decodes the topic's first record.
package main

import (
	"context"
	"fmt"
	"log"
	"os"

	"github.com/twmb/avro"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"
)

type payment struct {
	Customer string `avro:"customer"`
	Cents    int32  `avro:"cents"`
}

func main() {
	ctx := context.Background()
	registry, err := sr.NewClient(sr.URLs("http://localhost:9404/registry"))
	check(err)
	client, err := kgo.NewClient(kgo.SeedBrokers("localhost:9092"), kgo.ConsumeTopics("payments"))
	check(err)
	defer client.Close()

	text, err := os.ReadFile("../payment.avsc")
	check(err)
	schema, err := registry.CreateSchema(ctx, "payments-value", sr.Schema{Schema: string(text)})
	check(err)

	// The writer puts the schema's id before the data.
	var header sr.ConfluentHeader
	value, err := header.AppendEncode(nil, schema.ID, nil)
	check(err)
	value, err = avro.MustParse(string(text)).AppendEncode(value, &payment{"alice", 450})
	check(err)
	check(client.ProduceSync(ctx, &kgo.Record{Topic: "payments", Value: value}).FirstErr())

	// The reader fetches the writer's schema by that id. With many records, cache it.
	fetches := client.PollRecords(ctx, 1)
	check(fetches.Err())
	for _, record := range fetches.Records() {
		id, data, err := header.DecodeID(record.Value)
		check(err)
		written, err := registry.SchemaByID(ctx, id)
		check(err)
		var paid payment
		_, err = avro.MustParse(written.Schema).Decode(data, &paid)
		check(err)
		fmt.Printf("%s paid %d cents\n", paid.Customer, paid.Cents)
	}
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
