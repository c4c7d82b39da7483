// Creates the topic of a load, and checks that the cluster serves it with all brokers.
package main

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const checkInterval = 50 * time.Millisecond

type benchTopic struct {
	name       string
	partitions int
}

func mainTopic() benchTopic { return benchTopic{*topic, *partitions} }

// On a slow disk, a broker needs several syncs to create or delete each partition.
func patience() time.Duration {
	return 10*time.Second + time.Duration(*partitions)*50*time.Millisecond
}

func adminOf(client *kgo.Client) *kadm.Client {
	admin := kadm.NewClient(client)
	admin.SetTimeoutMillis(int32(patience().Milliseconds()))
	return admin
}

// Returns when the new topic is healthy.
func (t benchTopic) create(client *kgo.Client, stable time.Duration) {
	admin := adminOf(client)
	// A topic that is created while a broker is fenced stays unbalanced.
	await(stable, func() error { return checkBrokers(client) })
	var configs map[string]*string
	if *flush {
		configs = map[string]*string{"flush.messages": kadm.StringPtr("1")}
	}
	_, err := admin.CreateTopic(background, int32(t.partitions), int16(*replicas), configs, t.name)
	must(err)
	await(0, func() error {
		if err := checkBrokers(client, t); err != nil {
			return err
		}
		// Metadata names a leader before that broker has opened the partition.
		ends, err := admin.ListEndOffsets(background, t.name)
		if err != nil {
			return err
		}
		return ends.Error()
	})
}

func (t benchTopic) delete(client *kgo.Client) {
	_, err := adminOf(client).DeleteTopic(background, t.name)
	must(err)
}

// Waits until check has passed without interruption for the duration.
func await(duration time.Duration, check func() error) {
	start := time.Now()
	var since time.Time
	for ; ; time.Sleep(checkInterval) {
		if err := check(); err != nil {
			if time.Since(start) > patience() {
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
func checkBrokers(client *kgo.Client, topics ...benchTopic) error {
	for _, broker := range client.SeedBrokers() {
		request := kmsg.NewPtrMetadataRequest()
		request.Topics = []kmsg.MetadataRequestTopic{}
		for _, each := range topics {
			request.Topics = append(request.Topics, kmsg.MetadataRequestTopic{Topic: &each.name})
		}
		request.AllowAutoTopicCreation = false
		metadata, err := request.RequestWith(background, broker)
		if err != nil {
			return err
		}
		if len(metadata.Brokers) != *brokerCount {
			return fmt.Errorf("%d of %d brokers are available", len(metadata.Brokers), *brokerCount)
		}
		for i, each := range metadata.Topics {
			if err := topics[i].checkPartitions(each.Partitions); err != nil {
				return err
			}
		}
	}
	return nil
}

func (t benchTopic) checkPartitions(all []kmsg.MetadataResponseTopicPartition) error {
	if len(all) != t.partitions {
		return fmt.Errorf("the topic has %d of %d partitions", len(all), t.partitions)
	}
	share := (t.partitions + *brokerCount - 1) / *brokerCount
	led := map[int32]int{}
	for _, each := range all {
		if each.Leader < 0 || len(each.ISR) != *replicas {
			return fmt.Errorf("partition %d has leader %d and in-sync replicas %v", each.Partition, each.Leader, each.ISR)
		}
		led[each.Leader]++
		if led[each.Leader] > share {
			return fmt.Errorf("broker %d leads more than %d of %d partitions", each.Leader, share, t.partitions)
		}
	}
	return nil
}
