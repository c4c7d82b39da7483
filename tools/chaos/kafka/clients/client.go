// The franz-go client for the leader kills. ../client-process.ts describes the arguments and the output.
package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func main() {
	brokers, topic := kgo.SeedBrokers(strings.Split(os.Args[1], ",")...), os.Args[2]
	// By default, franz-go asks for the new leader every 5 s at most.
	minAge := kgo.MetadataMinAge(time.Second)
	everyMs, _ := strconv.Atoi(os.Args[3])
	over, _ := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	hasRead := make(chan struct{})
	go func() {
		defer close(hasRead)
		consumer, err := kgo.NewClient(brokers, minAge, kgo.ConsumerGroup(topic), kgo.ConsumeTopics(topic))
		if err != nil {
			panic(err)
		}
		defer consumer.Close()
		for over.Err() == nil {
			consumer.PollFetches(over).EachRecord(func(found *kgo.Record) {
				fmt.Printf("read %s\n", found.Value)
			})
		}
	}()
	stopped := make(chan struct{})
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin)
		close(stopped)
	}()

	// Idempotent with acks=all by default.
	producer, err := kgo.NewClient(brokers, minAge, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		panic(err)
	}
	ticks := time.NewTicker(time.Duration(everyMs) * time.Millisecond)
	sent := 0
	for isOpen := true; isOpen; {
		select {
		case <-stopped:
			isOpen = false
		case <-ticks.C:
			record := &kgo.Record{Topic: topic, Partition: int32(sent % 3), Value: []byte(strconv.Itoa(sent))}
			producer.Produce(context.Background(), record, func(written *kgo.Record, err error) {
				if err == nil {
					fmt.Printf("acked %s\n", written.Value)
				} else {
					fmt.Printf("failed %s %v\n", written.Value, err)
				}
			})
			sent++
		}
	}
	_ = producer.Flush(context.Background())
	fmt.Printf("sent %d\n", sent)
	<-hasRead
}
