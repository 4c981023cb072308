// Transaction writes exactly one invoice for each order, until Ctrl-C.
// An error ends the program. Its next start aborts the open transaction and repeats that work.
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

	session, err := kgo.NewGroupTransactSession(
		kgo.SeedBrokers("localhost:9092"),
		// Each running copy needs its own transactional id, and keeps it across restarts.
		kgo.TransactionalID("billing-1"),
		kgo.ConsumerGroup("billing"),
		kgo.ConsumeTopics("orders"),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()),
	)
	if err != nil {
		log.Fatal(err)
	}
	defer session.Close()
	// Requesting the producer id aborts a transaction that an earlier run has left open.
	if _, _, err := session.Client().ProducerID(ctx); err != nil {
		log.Fatal(err)
	}

	for {
		fetches := session.PollFetches(ctx)
		if ctx.Err() != nil {
			return
		}
		if err := fetches.Err(); err != nil {
			log.Fatal(err)
		}
		if err := bill(session, fetches.Records()); err != nil {
			log.Fatal(err)
		}
	}
}

func bill(session *kgo.GroupTransactSession, orders []*kgo.Record) error {
	ctx := context.Background() // Ctrl-C must not interrupt a commit.
	if err := session.Begin(); err != nil {
		return err
	}
	var invoices []*kgo.Record
	for _, order := range orders {
		value := fmt.Appendf(nil, "invoice for %s", order.Value)
		invoices = append(invoices, &kgo.Record{Topic: "invoices", Key: order.Key, Value: value})
	}
	if err := session.ProduceSync(ctx, invoices...).FirstErr(); err != nil {
		return err
	}
	// End also commits the offsets. After a rebalance it aborts, and the orders are read again.
	committed, err := session.End(ctx, kgo.TryCommit)
	if committed {
		for _, order := range orders {
			fmt.Printf("Billed %s\n", order.Value)
		}
	}
	return err
}
