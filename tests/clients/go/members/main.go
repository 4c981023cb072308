// The probe of ../../test_seek.py for franz-go: members SERVERS.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func consume(member int) {
	client, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(os.Args[1], ",")...),
		kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"), kgo.SessionTimeout(15*time.Second),
		kgo.HeartbeatInterval(300*time.Millisecond), kgo.AutoCommitInterval(100*time.Millisecond))
	if err != nil {
		log.Fatal(err)
	}
	for {
		client.PollRecords(context.Background(), 1).EachRecord(func(record *kgo.Record) {
			fmt.Println(member, record.Partition, record.Offset)
		})
		time.Sleep(50 * time.Millisecond)
	}
}

func main() {
	go consume(1)
	go consume(2)
	consume(0)
}
