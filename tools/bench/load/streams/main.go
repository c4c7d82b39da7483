// One load against any broker that speaks the Kafka protocol. Prints one line of JSON.
// The client is franz-go, which needs little CPU, so that most of a small machine is left for the brokers.
package main

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"math/rand"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

var (
	brokers     = flag.String("brokers", "", "bootstrap addresses, separated by commas")
	load        = flag.String("load", "bulk", "bulk, lz4, services, steady, fanout or replay")
	seconds     = flag.Int("seconds", 10, "duration")
	partitions  = flag.Int("partitions", 6, "partitions of the topic")
	replicas    = flag.Int("replicas", 3, "replication factor")
	topic       = flag.String("topic", "", "topic; `replay` reads what an earlier `bulk` has left there")
	brokerCount = flag.Int("broker-count", 3, "brokers of the healthy cluster")
	create      = flag.Bool("create", false, "only create the topic, and wait until it is healthy")
	stable      = flag.Duration("stable", 0, "how long the new topic must stay healthy")
	remove      = flag.Bool("delete", false, "only delete the topic")
	background  = context.Background()
)

type latencies struct {
	sync.Mutex
	ms []float64
}

func (l *latencies) add(d time.Duration) {
	l.Lock()
	l.ms = append(l.ms, float64(d.Microseconds())/1000)
	l.Unlock()
}

func (l *latencies) at(q float64) float64 {
	l.Lock()
	defer l.Unlock()
	slices.Sort(l.ms)
	return l.ms[int(q*float64(len(l.ms)-1))]
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func connect(more ...kgo.Opt) *kgo.Client {
	options := []kgo.Opt{kgo.SeedBrokers(strings.Split(*brokers, ",")...), kgo.DefaultProduceTopic(*topic),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerLinger(0), kgo.MetadataMinAge(100 * time.Millisecond),
		kgo.RecordPartitioner(kgo.RoundRobinPartitioner()), kgo.DisableClientMetrics()}
	client, err := kgo.NewClient(append(options, more...)...)
	must(err)
	return client
}

func reader(from kgo.Offset) *kgo.Client {
	return connect(kgo.ConsumeTopics(*topic), kgo.ConsumeResetOffset(from), kgo.FetchMaxWait(500*time.Millisecond))
}

// Events of about 200 bytes that compress like real JSON.
func events() [][]byte {
	all := make([][]byte, 4096)
	for i := range all {
		all[i] = fmt.Appendf(nil, `{"order":%d,"customer":"c-%x","status":"paid","currency":"EUR","amount":%d,"items":[{"sku":"s-%d","quantity":%d}],"warehouse":"north-%d","channel":"web","trace":"%x"}`,
			rand.Int63(), rand.Int31(), rand.Intn(100000), rand.Intn(9999), rand.Intn(9), rand.Intn(9), rand.Int63())
	}
	return all
}

func random(size int) []byte {
	value := make([]byte, size)
	rand.Read(value)
	return value
}

func fullSpeed(values [][]byte, until time.Time, count *atomic.Int64, more ...kgo.Opt) {
	client := connect(append(more, kgo.ProducerLinger(5*time.Millisecond), kgo.MaxBufferedRecords(20000))...)
	defer client.Close()
	for i := 0; i%256 != 0 || time.Now().Before(until); i++ {
		client.Produce(background, &kgo.Record{Value: values[i%len(values)]}, func(_ *kgo.Record, err error) { must(err); count.Add(1) })
	}
	must(client.Flush(background))
}

// 64 connections that each wait for the acknowledgement of one record before they send the next.
func services(until time.Time, count *atomic.Int64, times *latencies) {
	var all sync.WaitGroup
	for range 64 {
		all.Go(func() {
			client, value := connect(), random(200)
			defer client.Close()
			for time.Now().Before(until) {
				sent := time.Now()
				must(client.ProduceSync(background, &kgo.Record{Value: value}).FirstErr())
				times.add(time.Since(sent))
				count.Add(1)
			}
		})
	}
	all.Wait()
}

// A fixed rate. Latency runs from the intended send time to a consumer. Returns the time at which the first record was due.
func steady(rate, consumers int, count *atomic.Int64, times *latencies) time.Time {
	total := rate * *seconds
	var all sync.WaitGroup
	for range consumers {
		all.Go(func() {
			client := reader(kgo.NewOffset().AtStart())
			defer client.Close()
			for read := 0; read < total; {
				client.PollFetches(background).EachRecord(func(record *kgo.Record) {
					if len(record.Value) >= 8 {
						read++
						times.add(time.Since(time.Unix(0, int64(binary.BigEndian.Uint64(record.Value)))))
					}
				})
			}
		})
	}
	client, filler := connect(kgo.ProducerLinger(5*time.Millisecond)), random(1024)
	defer client.Close()
	must(client.ProduceSync(background, &kgo.Record{}).FirstErr())
	time.Sleep(time.Second)
	start := time.Now()
	for i := range total {
		due := start.Add(time.Duration(i) * time.Second / time.Duration(rate))
		time.Sleep(time.Until(due))
		value := slices.Clone(filler)
		binary.BigEndian.PutUint64(value, uint64(due.UnixNano()))
		client.Produce(background, &kgo.Record{Value: value}, func(_ *kgo.Record, err error) { must(err); count.Add(1) })
	}
	must(client.Flush(background))
	all.Wait()
	return start
}

func replay(admin *kadm.Client, count *atomic.Int64) {
	ends, err := admin.ListEndOffsets(background, *topic)
	must(err)
	must(ends.Error())
	var total int64
	ends.Each(func(end kadm.ListedOffset) { total += end.Offset })
	client := reader(kgo.NewOffset().AtStart())
	defer client.Close()
	for count.Load() < total {
		count.Add(int64(client.PollFetches(background).NumRecords()))
	}
}

func cpuSeconds() float64 {
	var usage syscall.Rusage
	must(syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano()).Seconds()
}

func main() {
	flag.Parse()
	log.SetFlags(0)
	client := connect()
	admin := kadm.NewClient(client)
	if *remove {
		_, err := admin.DeleteTopic(background, *topic)
		must(err)
		return
	}
	if *create {
		createTopic(client)
		return
	}
	var count atomic.Int64
	var times latencies
	start := time.Now()
	until := start.Add(time.Duration(*seconds) * time.Second)
	switch *load {
	case "bulk":
		fullSpeed([][]byte{random(1024)}, until, &count)
	case "lz4":
		fullSpeed(events(), until, &count, kgo.ProducerBatchCompression(kgo.Lz4Compression()))
	case "services":
		services(until, &count, &times)
	case "steady":
		start = steady(5000, 1, &count, &times)
	case "fanout":
		start = steady(500, 30, &count, &times)
	case "replay":
		replay(admin, &count)
	default:
		log.Fatalf("unknown load %q", *load)
	}
	result := map[string]any{"records": count.Load(), "seconds": time.Since(start).Seconds(), "cpuSeconds": cpuSeconds()}
	if len(times.ms) > 0 {
		result["p50Ms"], result["p99Ms"] = times.at(0.5), times.at(0.99)
	}
	if err := checkBrokers(client, kmsg.MetadataRequestTopic{Topic: topic}); err != nil {
		result["problem"] = err.Error()
	}
	must(json.NewEncoder(os.Stdout).Encode(result))
}
