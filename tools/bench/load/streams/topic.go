// Creates the topic of a load, and checks that the cluster serves it with all brokers.
package main

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	checkInterval = 50 * time.Millisecond
	patience      = 10 * time.Second
)

// Returns when the new topic is healthy.
func createTopic(client *kgo.Client) {
	admin := kadm.NewClient(client)
	// A topic that is created while a broker is fenced stays unbalanced.
	await(*stable, func() error { return checkBrokers(client) })
	_, err := admin.CreateTopic(background, int32(*partitions), int16(*replicas), nil, *topic)
	must(err)
	await(0, func() error {
		if err := checkBrokers(client, kmsg.MetadataRequestTopic{Topic: topic}); err != nil {
			return err
		}
		// Metadata names a leader before that broker has opened the partition.
		ends, err := admin.ListEndOffsets(background, *topic)
		if err != nil {
			return err
		}
		return ends.Error()
	})
}

// Waits until check has passed without interruption for the duration.
func await(duration time.Duration, check func() error) {
	start := time.Now()
	var since time.Time
	for ; ; time.Sleep(checkInterval) {
		if err := check(); err != nil {
			if time.Since(start) > patience {
				must(err)
			}
			since = time.Time{}
			continue
		}
		if since.IsZero() {
			since = time.Now()
		}
		if time.Since(since) >= duration {
			return
		}
	}
}

// Asks every bootstrap server, because each has its own copy of the metadata.
func checkBrokers(client *kgo.Client, topics ...kmsg.MetadataRequestTopic) error {
	for _, broker := range client.SeedBrokers() {
		request := kmsg.NewPtrMetadataRequest()
		request.Topics = append([]kmsg.MetadataRequestTopic{}, topics...)
		request.AllowAutoTopicCreation = false
		metadata, err := request.RequestWith(background, broker)
		if err != nil {
			return err
		}
		if len(metadata.Brokers) != *brokerCount {
			return fmt.Errorf("%d of %d brokers are available", len(metadata.Brokers), *brokerCount)
		}
		for _, each := range metadata.Topics {
			if err := checkPartitions(each.Partitions); err != nil {
				return err
			}
		}
	}
	return nil
}

func checkPartitions(all []kmsg.MetadataResponseTopicPartition) error {
	if len(all) != *partitions {
		return fmt.Errorf("the topic has %d of %d partitions", len(all), *partitions)
	}
	share := (*partitions + *brokerCount - 1) / *brokerCount
	led := map[int32]int{}
	for _, each := range all {
		if each.Leader < 0 || len(each.ISR) != *replicas {
			return fmt.Errorf("partition %d has leader %d and in-sync replicas %v", each.Partition, each.Leader, each.ISR)
		}
		led[each.Leader]++
		if led[each.Leader] > share {
			return fmt.Errorf("broker %d leads more than %d of %d partitions", each.Leader, share, *partitions)
		}
	}
	return nil
}
