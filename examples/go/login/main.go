// Login logs in with SCRAM as the user "shop", and writes an order.
package main

import (
	"context"
	"fmt"
	"log"
	"os"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

func main() {
	ctx := context.Background()
	login := scram.Auth{User: "shop", Pass: os.Getenv("SHOP_PASSWORD")}
	client, err := kgo.NewClient(
		kgo.SeedBrokers("localhost:9092"),
		kgo.SASL(login.AsSha512Mechanism()), // With TLS, also pass kgo.DialTLSConfig.
	)
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()
	// Ping reports a rejected login at once.
	if err := client.Ping(ctx); err != nil {
		log.Fatal(err)
	}

	order := &kgo.Record{Topic: "orders", Value: []byte("tea")}
	if err := client.ProduceSync(ctx, order).FirstErr(); err != nil {
		log.Fatal(err)
	}
	fmt.Printf("Logged in and stored an order at offset %d\n", order.Offset)
}
