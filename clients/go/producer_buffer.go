package tidemark

import (
	"context"
	"sync"
	"time"
)

const (
	maxBatchBytes = 512 << 10
	// This is about the memory of an empty record or header. It also limits their number in a batch.
	entryOverheadBytes = 200
)

// A batch holds consecutive records, whose deliveries finish together.
type batch struct {
	deliveries []*Delivery
	partition  *int32
	sizeBytes  int
	createdAt  time.Time
	settled    int
	done       chan struct{}
}

// A producerBuffer is the state that the callers of a producer share with its sender.
type producerBuffer struct {
	limitBytes int
	changed    wakeup

	mu        sync.Mutex
	waiting   []*batch // The sender has not taken these. Only the last one grows.
	open      map[*batch]struct{}
	sizeBytes int
	hasSpace  chan struct{} // It exists while callers wait, and is closed to wake them.
	failures  *DeliveryError
	isClosed  bool
}

func newProducerBuffer(limitBytes int) *producerBuffer {
	return &producerBuffer{limitBytes: limitBytes, changed: newWakeup(), open: map[*batch]struct{}{}}
}

func (b *producerBuffer) add(ctx context.Context, delivery *Delivery, partition *int32) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	record := delivery.record
	size := entryOverheadBytes + len(record.Key) + len(record.Value)
	for _, header := range record.Headers {
		size += entryOverheadBytes + len(header.Key) + len(header.Value)
	}
	b.mu.Lock()
	for b.sizeBytes >= b.limitBytes && !b.isClosed {
		if b.hasSpace == nil {
			b.hasSpace = make(chan struct{})
		}
		hasSpace := b.hasSpace
		b.mu.Unlock()
		if err := awaitClosed(ctx, hasSpace); err != nil {
			return err
		}
		b.mu.Lock()
	}
	defer b.mu.Unlock()
	if b.isClosed {
		return ErrClosed
	}
	batch := b.batchFor(partition, size)
	delivery.done = batch.done
	batch.deliveries = append(batch.deliveries, delivery)
	batch.sizeBytes += size
	b.sizeBytes += size
	return nil
}

func (b *producerBuffer) batchFor(partition *int32, size int) *batch {
	if len(b.waiting) > 0 {
		if last := b.waiting[len(b.waiting)-1]; samePartition(last.partition, partition) && last.sizeBytes+size <= maxBatchBytes {
			return last
		}
	}
	next := &batch{partition: partition, createdAt: time.Now(), done: make(chan struct{})}
	b.waiting = append(b.waiting, next)
	b.open[next] = struct{}{}
	b.changed.notify()
	return next
}

func samePartition(one, other *int32) bool {
	return one == other || one != nil && other != nil && *one == *other
}

// take removes the waiting batches, except for one that can grow and is younger than linger. dueAt tells when
// that batch should be taken. isOver means that no further batch will come.
func (b *producerBuffer) take(linger time.Duration) (taken []*batch, dueAt time.Time, isOver bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	taken, b.waiting = b.waiting, nil
	if last := len(taken) - 1; last >= 0 && !b.isClosed && time.Since(taken[last].createdAt) < linger {
		b.waiting = []*batch{taken[last]}
		return taken[:last], taken[last].createdAt.Add(linger), false
	}
	return taken, time.Time{}, b.isClosed
}

// finish frees a batch whose records all have their outcomes, and returns the first error among them.
func (b *producerBuffer) finish(batch *batch) (first error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, delivery := range batch.deliveries {
		if delivery.err == nil {
			continue
		}
		if first == nil {
			first = delivery.err
		}
		if b.failures == nil {
			b.failures = &DeliveryError{First: delivery.err}
		}
		b.failures.Count++
	}
	delete(b.open, batch)
	b.sizeBytes -= batch.sizeBytes
	close(batch.done)
	b.wakeCallers()
	return first
}

func (b *producerBuffer) wakeCallers() {
	if b.hasSpace != nil {
		close(b.hasSpace)
		b.hasSpace = nil
	}
}

func (b *producerBuffer) unfinished() (done []chan struct{}) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for batch := range b.open {
		done = append(done, batch.done)
	}
	return done
}

func (b *producerBuffer) takeFailures() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	failures := b.failures
	if b.failures = nil; failures == nil {
		return nil
	}
	return failures
}

func (b *producerBuffer) close() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.isClosed = true
	b.wakeCallers()
	b.changed.notify()
}
