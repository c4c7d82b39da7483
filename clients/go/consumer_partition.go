// A consumer queues records by partition, and lets the partitions take turns. All of this needs consumer.mu.

package tidemark

import (
	"context"
	"errors"
	"slices"
	"time"

	pb "tidemark/v1"
)

var errPartitionLost = errors.New("tidemark: the consumer has lost the record, which will be delivered again")

// A partition outlasts its assignments, so that its handlers never overlap even if it is lost and comes back.
type partition struct {
	number int32
	begun  []*heldRecord // The running turn has taken these. They come before the queue.
	queue  []*heldRecord
	// isScheduled is true while the partition waits for a turn or has one.
	isScheduled bool
	cancelTurn  context.CancelCauseFunc
	// isRecalled means that the broker wants back the records that have not begun.
	isRecalled bool

	failedOffset int64
	failures     int
	// The records below suspectsEnd have failed together, and are processed one by one to find the cause.
	suspectsEnd int64
	backoff     *time.Timer // It is nil unless the partition waits for its next attempt.
}

func (p *partition) loseFrom(offset int64) {
	p.lose(func(record *heldRecord) bool { return record.Offset >= offset })
}

func (p *partition) lose(matches func(*heldRecord) bool) {
	p.queue = slices.DeleteFunc(p.queue, matches)
	for _, record := range p.begun {
		if matches(record) {
			record.isLost = true
			p.cancelTurn(errPartitionLost)
		}
	}
}

func (p *partition) forgetFailures() {
	if p.backoff != nil {
		p.backoff.Stop()
	}
	p.failures, p.suspectsEnd, p.backoff = 0, 0, nil
}

func (c *consumer) partition(number int32) *partition {
	p := c.partitions[number]
	if p == nil {
		p = &partition{number: number}
		c.partitions[number] = p
	}
	return p
}

func (c *consumer) enqueue(received *pb.ReceivedRecords) {
	count := len(received.Records)
	message := &heldMessage{id: received.DeliveryId, count: count, processed: make([][]byte, 0, count)}
	for _, record := range received.Records {
		p := c.partition(record.Partition)
		p.queue, p.isRecalled = append(p.queue, &heldRecord{ReceivedRecord: record, message: message}), false
		c.schedule(p)
	}
}

func (c *consumer) releaseQueue(p *partition) {
	if len(p.queue) > 0 {
		ids := &pb.DeliveryIds{DeliveryIds: deliveryIDs(p.queue[:1])} // The first stands for all later ones.
		c.send(&pb.ConsumeRecordsRequest{Kind: &pb.ConsumeRecordsRequest_Release{Release: ids}})
	}
	p.queue = nil
}

func (c *consumer) isPaused(p *partition) bool {
	return p.backoff != nil || c.options.Pauser.isPaused(p.number)
}

func (c *consumer) canBegin(p *partition) bool {
	return len(p.queue) > 0 && c.restart == nil && c.shutdown.isWorking() && !c.isPaused(p)
}

func (c *consumer) schedule(p *partition) {
	if !p.isScheduled && c.canBegin(p) {
		p.isScheduled = true
		c.ready = append(c.ready, p)
	}
}

func (c *consumer) startTurns() {
	for ; len(c.ready) > 0 && c.turns < c.options.Concurrency; c.ready = c.ready[1:] {
		t := &turn{consumer: c, partition: c.ready[0]}
		t.ctx, t.partition.cancelTurn = context.WithCancelCause(c.shutdown.handlers)
		c.turns++
		go t.run()
	}
}

// delay pauses a partition until its next attempt. The broker takes its records back meanwhile, so that they
// neither fill the window nor hold up a rebalance.
func (c *consumer) delay(p *partition, duration time.Duration) {
	var timer *time.Timer
	timer = time.AfterFunc(duration, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		if p.backoff == timer {
			p.backoff = nil
			c.updatePauses()
			c.changed.notify()
		}
	})
	p.backoff = timer
	c.updatePauses()
}

// updatePauses tells the broker which partitions are paused, and schedules the others.
func (c *consumer) updatePauses() {
	var paused []int32
	for _, p := range c.partitions {
		if c.isPaused(p) {
			paused = append(paused, p.number)
		}
		c.schedule(p)
	}
	if slices.Sort(paused); !slices.Equal(paused, c.paused) {
		c.paused = paused
		c.send(&pb.ConsumeRecordsRequest{Kind: &pb.ConsumeRecordsRequest_Pause{Pause: &pb.ConsumerPartitions{Partitions: c.pausedPartitions()}}})
	}
}

func (c *consumer) pausedPartitions() (partitions []*pb.ConsumerPartition) {
	for _, number := range c.paused {
		partitions = append(partitions, &pb.ConsumerPartition{Topic: c.topic, Partition: number})
	}
	return partitions
}
