// The loads. Their sizes, rates and measurements are the same for both protocols.
package main

import (
	"encoding/binary"
	"fmt"
	"log"
	"math/rand"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	largeBytes        = 1024
	smallBytes        = 200
	callers           = 64
	maxPendingRecords = 20000
	linger            = 5 * time.Millisecond
	// The quiet topic and the queue have this many partitions, so that each broker leads some.
	smallPartitions = 6
)

// Each method opens its own connections. Those for writing return after they have stored an empty record in
// every partition, so that connecting is not measured.
type protocol interface {
	openProducer() producer
	// For one caller.
	openService() writeAndWait
	// For concurrent callers.
	openHandler(benchTopic) writeAndWait
	// Reads the topic from its start until `each` returns false. The result closes the reader.
	read(each func(value []byte) bool) (closeReader func())
}

type writeAndWait func(value []byte)

// Sends batches. Each method returns when all its records are acknowledged.
type producer interface {
	// Repeats the values as fast as possible, and returns the number of records.
	writeUntil(end time.Time, values [][]byte) int
	writeOnSchedule(schedule)
}

type schedule struct {
	start       time.Time
	rate, total int
	filler      []byte
}

func (s schedule) due(i int) time.Time {
	return s.start.Add(time.Duration(i) * time.Second / time.Duration(s.rate))
}

// The value begins with the time at which it is due.
func (s schedule) value(i int) []byte {
	value := slices.Clone(s.filler)
	binary.BigEndian.PutUint64(value, uint64(s.due(i).UnixNano()))
	return value
}

func dueTimeOf(value []byte) time.Time {
	return time.Unix(0, int64(binary.BigEndian.Uint64(value)))
}

// A light load of which only the latency matters.
type probe struct {
	// Adds latencies for the planned time, and returns their number.
	measure func(*meter) int
	close   func()
}

func runLoad(name, variant string, p protocol, client *kgo.Client) figures {
	switch name {
	case "bulk":
		return fullSpeed(p, [][]byte{random(largeBytes)})
	case "lz4":
		return fullSpeed(p, events())
	case "replay":
		return replay(p, kadm.NewClient(client))
	case "handlers":
		return closedLoop(sync.OnceValue(func() writeAndWait { return p.openHandler(mainTopic()) }))
	case "services":
		return closedLoop(p.openService)
	case "steady":
		return fixedRate(p, 5000, 1)
	case "fanout":
		return fixedRate(p, 500, 30)
	case "quiet":
		return nextToBulk(p, openQuietTopic(p, client))
	case "jobs":
		if variant == "bulk" {
			return nextToBulk(p, openJobs())
		}
		return alone(openJobs())
	}
	log.Fatalf("unknown load %q", name)
	return figures{}
}

func fullSpeed(p protocol, values [][]byte) figures {
	var m meter
	writer := p.openProducer()
	m.start()
	return m.stop(writer.writeUntil(plannedEnd(), values))
}

// One caller writes one record at a time to a topic of its own.
func openQuietTopic(p protocol, client *kgo.Client) probe {
	quiet := benchTopic{*topic + "-quiet", smallPartitions}
	quiet.create(client, 0)
	write := p.openHandler(quiet)
	return probe{
		measure: func(m *meter) int { return repeatUntil(plannedEnd(), write, m) },
		close:   func() { quiet.delete(client) },
	}
}

func alone(light probe) figures {
	defer light.close()
	var m meter
	m.start()
	return m.stop(light.measure(&m))
}

// The latencies are those of the probe, and all other figures count the records of `bulk`.
func nextToBulk(p protocol, light probe) figures {
	defer light.close()
	var m meter
	var probing sync.WaitGroup
	writer := p.openProducer()
	m.start()
	probing.Go(func() { light.measure(&m) })
	records := writer.writeUntil(plannedEnd(), [][]byte{random(largeBytes)})
	probing.Wait()
	return m.stop(records)
}

func repeatUntil(end time.Time, write writeAndWait, m *meter) (calls int) {
	value := random(smallBytes)
	for sent := time.Now(); sent.Before(end); sent = time.Now() {
		write(value)
		m.addLatency(sent)
		calls++
	}
	return calls
}

// Each caller waits for the acknowledgement of one record before it sends the next.
func closedLoop(open func() writeAndWait) figures {
	var m meter
	var all sync.WaitGroup
	writers := make([]writeAndWait, callers)
	for i := range writers {
		all.Go(func() { writers[i] = open() })
	}
	all.Wait()
	m.start()
	end := plannedEnd()
	for _, write := range writers {
		all.Go(func() { repeatUntil(end, write, &m) })
	}
	all.Wait()
	return m.stop(len(m.latenciesMs))
}

// Latency runs from the intended send time to a consumer. The load starts when every consumer has received
// the producer's empty records.
func fixedRate(p protocol, rate, consumers int) figures {
	var m meter
	var ready, all sync.WaitGroup
	total, writer, closers := rate**seconds, p.openProducer(), make([]func(), consumers)
	ready.Add(consumers * *partitions)
	for i := range consumers {
		all.Go(func() {
			received := 0
			closers[i] = p.read(func(value []byte) bool {
				if len(value) == 0 {
					ready.Done()
					return true
				}
				m.addLatency(dueTimeOf(value))
				received++
				return received < total
			})
		})
	}
	ready.Wait()
	m.start()
	writer.writeOnSchedule(schedule{time.Now(), rate, total, random(largeBytes)})
	all.Wait()
	result := m.stop(total)
	for _, closeReader := range closers {
		all.Go(closeReader)
	}
	all.Wait()
	return result
}

// Connecting and joining are measured here, because a reader fetches ahead as soon as it can.
func replay(p protocol, admin *kadm.Client) figures {
	ends, err := admin.ListEndOffsets(background, *topic)
	must(err)
	must(ends.Error())
	total, received := 0, 0
	ends.Each(func(end kadm.ListedOffset) { total += int(end.Offset) })
	var m meter
	m.start()
	closeReader := p.read(func([]byte) bool { received++; return received < total })
	defer closeReader()
	return m.stop(total)
}

// Calls `write` once for each partition, from as many callers as the loads have.
func forEachPartition(t benchTopic, write func(partition int)) {
	var all sync.WaitGroup
	for first := range callers {
		all.Go(func() {
			for partition := first; partition < t.partitions; partition += callers {
				write(partition)
			}
		})
	}
	all.Wait()
}

func plannedEnd() time.Time {
	return time.Now().Add(time.Duration(*seconds) * time.Second)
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
