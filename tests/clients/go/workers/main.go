// Share consumers of franz-go for test_share_order.py, which describes the arguments and the output.
package main

import (
	"context"
	"fmt"
	"log"
	"math/rand"
	"os"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func work(random *rand.Rand) {
	client, err := kgo.NewClient(kgo.SeedBrokers(os.Args[3:]...), kgo.ConsumeTopics("jobs"),
		kgo.ShareGroup("workers"), kgo.ShareMaxRecords(3))
	if err != nil {
		log.Fatal(err)
	}
	for {
		client.PollFetches(context.Background()).EachRecord(func(job *kgo.Record) {
			time.Sleep(time.Duration(random.Intn(20)) * time.Millisecond)
			if random.Intn(10) == 0 {
				job.Ack(kgo.AckRelease)
				return
			}
			fmt.Printf("franz-go %s %d\n", job.Key, job.Offset)
			job.Ack(kgo.AckAccept)
		})
	}
}

func main() {
	count, _ := strconv.Atoi(os.Args[1])
	seed, _ := strconv.Atoi(os.Args[2])
	for i := range count {
		go work(rand.New(rand.NewSource(int64(seed + i))))
	}
	select {}
}
