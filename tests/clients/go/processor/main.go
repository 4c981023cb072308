// The read-process-write loop of tests/chaos/processor.py with franz-go, which speaks KIP-890.
//
// usage: processor BOOTSTRAP NAME TRANSACTIONAL_ID HISTORY
package main

import (
	"context"
	"fmt"
	"log"
	"math/rand"
	"os"
	"strings"
	"time"

	"clients/scenario"

	"github.com/twmb/franz-go/pkg/kgo"
)

// As in tests/chaos/pipeline_history.py.
const (
	input, output, state, group = "chaos", "output", "state", "processors"
	partitions, updatesPerKey   = 6, 10
	maxBatch, abortRate         = 200, 0.15
)

var transactions int

func stateRecord(in *kgo.Record, commit bool) *kgo.Record {
	key, value := in.Offset/updatesPerKey, fmt.Append(nil, in.Offset)
	deletes := key%2 == 0 && in.Offset%updatesPerKey == updatesPerKey-1
	if !commit {
		key, value = key/2, []byte("aborted")
		deletes = key%2 == 1
	}
	if deletes {
		value = nil
	}
	return &kgo.Record{Topic: state, Partition: in.Partition, Value: value,
		Key: fmt.Appendf(nil, "%d/%d", in.Partition, key)}
}

func transact(session *kgo.GroupTransactSession, batch []*kgo.Record, history *os.File) error {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	transactions++
	name, commit := fmt.Sprintf("%s.%d", os.Args[2], transactions), rand.Float64() >= abortRate
	if err := session.Begin(); err != nil {
		return err
	}
	records := []*kgo.Record{}
	for _, in := range batch {
		records = append(records, stateRecord(in, commit), &kgo.Record{
			Topic: output, Partition: int32(in.Offset % partitions),
			Value: fmt.Appendf(nil, "%s/%d/%d", name, in.Partition, in.Offset)})
	}
	if err := session.ProduceSync(ctx, records...).FirstErr(); err != nil {
		return err
	}
	if commit {
		fmt.Fprintln(history, "committing", name, len(batch))
	}
	committed, err := session.End(ctx, kgo.TransactionEndTry(commit))
	if err == nil && committed {
		fmt.Fprintln(history, "committed", name)
	} else if err == nil && !commit {
		fmt.Fprintln(history, "aborted", name)
	}
	return err
}

func run(history *os.File) error {
	session, err := kgo.NewGroupTransactSession(
		kgo.SeedBrokers(strings.Split(os.Args[1], ",")...), kgo.TransactionalID(os.Args[3]),
		kgo.TransactionTimeout(8*time.Second), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProduceRequestTimeout(3*time.Second),
		kgo.ConsumerGroup(group), kgo.ConsumeTopics(input), kgo.Balancers(kgo.RangeBalancer()),
		kgo.SessionTimeout(6*time.Second), kgo.HeartbeatInterval(500*time.Millisecond),
		kgo.RebalanceTimeout(15*time.Second), kgo.FetchMaxWait(100*time.Millisecond),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.MetadataMinAge(100*time.Millisecond),
		kgo.RequestTimeoutOverhead(2*time.Second), kgo.DialTimeout(2*time.Second),
		kgo.WithLogger(kgo.BasicLogger(os.Stderr, kgo.LogLevelWarn, nil)))
	scenario.Must(err)
	defer session.Close()
	for {
		if batch := session.PollRecords(context.Background(), maxBatch).Records(); len(batch) > 0 {
			if err := transact(session, batch, history); err != nil {
				return err
			}
			if len(batch) < maxBatch {
				time.Sleep(50 * time.Millisecond) // the next batch fills meanwhile
			}
		}
	}
}

func main() {
	history, err := os.Create(os.Args[4])
	scenario.Must(err)
	for {
		log.Println("restart:", run(history))
	}
}
