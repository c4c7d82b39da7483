// Kafka's protocol with franz-go. Its producers are idempotent and use acks=all by default.
package main

import (
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

type kafkaProtocol struct{ lz4 bool }

type kafkaProducer struct{ client *kgo.Client }

func connect(more ...kgo.Opt) *kgo.Client {
	if *authority != "" {
		more = append(more, kgo.DialTLSConfig(tlsConfig()))
	}
	if *source != "" {
		more = append(more, kgo.Dialer(dialFromSource))
	}
	options := []kgo.Opt{kgo.SeedBrokers(strings.Split(*brokers, ",")...), kgo.DefaultProduceTopic(*topic),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerLinger(0), kgo.MetadataMinAge(100 * time.Millisecond),
		kgo.RecordPartitioner(kgo.RoundRobinPartitioner()), kgo.DisableClientMetrics()}
	client, err := kgo.NewClient(append(options, more...)...)
	must(err)
	return client
}

// Hashes keys as Kafka's own client does, and is sticky without a key. The empty records of connectToLeaders
// keep their partitions.
type stickyPartitioner struct{ kgo.TopicPartitioner }

func (stickyPartitioner) ForTopic(name string) kgo.TopicPartitioner {
	return stickyPartitioner{kgo.StickyKeyPartitioner(nil).ForTopic(name)}
}

func (s stickyPartitioner) OnNewBatch() {
	s.TopicPartitioner.(kgo.TopicPartitionerOnNewBatch).OnNewBatch()
}

func (s stickyPartitioner) Partition(record *kgo.Record, count int) int {
	if record.Value == nil {
		return int(record.Partition)
	}
	return s.TopicPartitioner.Partition(record, count)
}

func connectToLeaders(t benchTopic, options ...kgo.Opt) *kgo.Client {
	if *acks == "1" {
		options = append(options, kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite(), kgo.MaxProduceRequestsInflightPerBroker(5))
	}
	if *sticky || *keys {
		options = append(options, kgo.RecordPartitioner(stickyPartitioner{}))
	}
	client := connect(append(options, kgo.DefaultProduceTopic(t.name))...)
	for partition := range int32(t.partitions) {
		client.Produce(background, &kgo.Record{Partition: partition}, mustBeStored)
	}
	must(client.Flush(background))
	return client
}

func mustBeStored(_ *kgo.Record, err error) { must(err) }

func (k kafkaProtocol) openProducer() producer {
	options := []kgo.Opt{kgo.ProducerLinger(linger), kgo.MaxBufferedRecords(maxPendingRecords)}
	if k.lz4 {
		options = append(options, kgo.ProducerBatchCompression(kgo.Lz4Compression()))
	}
	return kafkaProducer{connectToLeaders(mainTopic(), options...)}
}

func (k kafkaProtocol) openService() writeAndWait { return k.openHandler(mainTopic()) }

func (kafkaProtocol) openHandler(t benchTopic) writeAndWait {
	client := connectToLeaders(t)
	return func(value []byte) {
		must(client.ProduceSync(background, &kgo.Record{Key: nextKey(), Value: value}).FirstErr())
	}
}

func (kafkaProtocol) read(each func([]byte) bool) func() {
	client := connect(kgo.ConsumeTopics(*topic), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
		kgo.FetchMaxWait(500*time.Millisecond))
	for {
		for record := range client.PollFetches(background).RecordsAll() {
			if !each(record.Value) {
				return client.Close
			}
		}
	}
}

func (p kafkaProducer) writeUntil(end time.Time, values [][]byte) (sent int) {
	for ; sent%256 != 0 || time.Now().Before(end); sent++ {
		p.client.Produce(background, &kgo.Record{Key: nextKey(), Value: values[sent%len(values)]}, mustBeStored)
	}
	must(p.client.Flush(background))
	return sent
}

func (p kafkaProducer) writeOnSchedule(s schedule) {
	for i := range s.total {
		time.Sleep(time.Until(s.due(i)))
		p.client.Produce(background, &kgo.Record{Key: nextKey(), Value: s.value(i)}, mustBeStored)
	}
	must(p.client.Flush(background))
}
