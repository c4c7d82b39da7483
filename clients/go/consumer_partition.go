// A consumer queues records by partition, and lets the partitions take turns. All of this needs consumer.mu.

package tidemark

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	pb "tidemark/v1"
)

var errPartitionLost = errors.New("tidemark: the consumer has lost the record, which will be delivered again")

type partitionID struct {
	topic  string // It has the client's namespace.
	number int32
}

// A partition exists from its assignment to its revocation. A running turn keeps it longer, so that handlers do
// not overlap if the partition is lost and comes back.
type partition struct {
	partitionID
	begun []*heldRecord // The running turn has taken these. They come before the queue.
	queue []*heldRecord
	// isScheduled is true while the partition waits for a turn or has one.
	isScheduled bool
	cancelTurn  context.CancelCauseFunc
	// isRecalled means that the broker wants back the records that have not begun.
	isRecalled bool
	isRevoked  bool
	// report is the attempt that the running turn has reported, until a broker confirms it.
	report *pb.AttemptReport
	retry  retryState
}

// retryState is what a consumer remembers about the failures of a partition. It ends with the assignment.
type retryState struct {
	// The record at offset has used this many attempts here.
	offset       int64
	usedAttempts int
	// The records below isolateBelow have failed, alone or together, and so are processed one by one.
	isolateBelow int64
	backoff      *time.Timer // It is nil unless the partition waits for its next attempt.
}

// usedAttempts also works with a broker that does not count them, or whose count has reached its maximum.
func (p *partition) usedAttempts(record *heldRecord) int {
	if record.Offset == p.retry.offset {
		return max(p.retry.usedAttempts, int(record.UsedAttempts))
	}
	return int(record.UsedAttempts)
}

// isIsolated reports whether a record must have a turn of its own, so that its outcome concerns no other record.
func (p *partition) isIsolated(record *heldRecord) bool {
	return record.Suspect || record.UsedAttempts > 0 || record.Offset < p.retry.isolateBelow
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
	if p.retry.backoff != nil {
		p.retry.backoff.Stop()
	}
	p.retry = retryState{}
}

// partition returns the state of a partition that the broker has assigned.
func (c *consumer) partition(topic string, number int32) *partition {
	id := partitionID{topic, number}
	p := c.partitions[id]
	if p == nil {
		p = &partition{partitionID: id}
		c.partitions[id] = p
	}
	p.isRevoked = false
	return p
}

// assign takes new partitions. A stream that replaces another gets no revocations, so its first assignment ends
// the state of all other partitions.
func (c *consumer) assign(positions []*pb.RecordPosition) {
	if !c.hasAssignment {
		for _, p := range c.partitions {
			p.isRevoked = true
		}
	}
	for _, position := range positions {
		p := c.partition(position.Topic, position.Partition)
		if position.Offset > p.retry.offset && position.Offset >= p.retry.isolateBelow {
			p.forgetFailures() // Another member has finished these records meanwhile.
		}
	}
	c.hasAssignment = true
	for _, p := range c.partitions {
		c.dropIfRevoked(p)
	}
	c.updatePauses()
}

func (c *consumer) revoke(p *partition) {
	p.isRevoked = true
	p.loseFrom(0)
	c.dropIfRevoked(p)
}

func (c *consumer) dropIfRevoked(p *partition) {
	if p.isRevoked {
		p.forgetFailures()
		if !p.isScheduled && len(p.queue) == 0 {
			delete(c.partitions, p.partitionID)
		}
	}
}

func (c *consumer) enqueue(received *pb.ReceivedRecords) {
	count := len(received.Records)
	message := &heldMessage{id: received.DeliveryId, count: count, processed: make([][]byte, 0, count)}
	held := make([]heldRecord, count)
	var p *partition
	for i, record := range received.Records {
		held[i] = heldRecord{ReceivedRecord: record, message: message}
		if p == nil || p.partitionID != (partitionID{record.Topic, record.Partition}) {
			p = c.partition(record.Topic, record.Partition)
		}
		p.queue, p.isRecalled = append(p.queue, &held[i]), false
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
	return p.retry.backoff != nil || c.options.Pauser.isPaused(p.number)
}

func (c *consumer) canBegin(p *partition) bool {
	return len(p.queue) > 0 && c.restart == nil && c.shutdown.takesWork() && !c.isPaused(p)
}

func (c *consumer) schedule(p *partition) {
	if !p.isScheduled && c.canBegin(p) {
		p.isScheduled = true
		c.ready = append(c.ready, p)
	}
}

func (c *consumer) startTurns() {
	for ; len(c.ready) > 0 && c.turns < c.options.Concurrency; c.ready = c.ready[1:] {
		p := c.ready[0]
		t := &turn{consumer: c, partition: p, handler: c.handlers[p.topic], isForSuspect: len(p.queue) > 0 && p.queue[0].Suspect}
		t.ctx, p.cancelTurn = context.WithCancelCause(c.shutdown.handlers)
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
		if p.retry.backoff == timer {
			p.retry.backoff = nil
			c.updatePauses()
			c.changed.notify()
		}
	})
	p.retry.backoff = timer
	c.updatePauses()
}

// updatePauses tells the broker which partitions are paused, and schedules the others.
func (c *consumer) updatePauses() {
	var paused []partitionID
	for _, p := range c.partitions {
		if c.isPaused(p) {
			paused = append(paused, p.partitionID)
		}
		c.schedule(p)
	}
	slices.SortFunc(paused, func(one, other partitionID) int {
		return cmp.Or(cmp.Compare(one.topic, other.topic), cmp.Compare(one.number, other.number))
	})
	if !slices.Equal(paused, c.paused) {
		c.paused = paused
		c.send(&pb.ConsumeRecordsRequest{Kind: &pb.ConsumeRecordsRequest_Pause{Pause: &pb.ConsumerPartitions{Partitions: c.pausedPartitions()}}})
	}
}

func (c *consumer) pausedPartitions() (partitions []*pb.ConsumerPartition) {
	for _, id := range c.paused {
		partitions = append(partitions, &pb.ConsumerPartition{Topic: id.topic, Partition: id.number})
	}
	return partitions
}
