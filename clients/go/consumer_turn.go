package tidemark

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"google.golang.org/grpc/codes"

	pb "tidemark/v1"
)

const (
	// A turn begins no further record after this time or this much output. That keeps other partitions
	// from starving, and transactions small.
	maxTurnTime  = 100 * time.Millisecond
	maxTurnBytes = 1 << 20
	maxBackoff   = time.Hour
)

// A turn calls the handler for consecutive records of one partition, on a goroutine of its own. The turn of a
// transactional consumer ends with one commit. Records that it does not finish return to the partition's queue.
type turn struct {
	consumer  *consumer
	partition *partition
	ctx       context.Context // It ends when the results are of no use.

	current []*heldRecord // They belong to the last call of the handler.
	attempt int
	isLast  bool
	err     error

	uncommitted []*heldRecord
	output      transactionContent
}

func (t *turn) run() {
	handler := t.consumer.handler
	ctx, cancel := context.WithTimeout(t.ctx, maxTurnTime+t.consumer.options.MaxProcessingTime)
	defer cancel()
	defer t.end()
	for began := time.Now(); time.Since(began) < maxTurnTime && t.output.sizeBytes < maxTurnBytes && t.take(); {
		var tx *Transaction
		if handler.isTransactional {
			tx = &Transaction{}
		}
		t.err = errGoexit
		t.err = guarded(func() error { return handler.handle(ctx, t.current, t.attempt, tx) })
		t.err = cmp.Or(t.err, ctx.Err()) // A handler whose context has ended may have returned early.
		var content transactionContent
		if tx != nil {
			content, t.err = tx.end(t.err)
		}
		switch {
		case t.err != nil:
			return
		case tx != nil:
			t.uncommitted = append(t.uncommitted, t.current...)
			t.output.append(content)
		default:
			t.acknowledge()
		}
	}
}

// take begins the records for the next call of the handler, if there may be one.
func (t *turn) take() bool {
	c, p := t.consumer, t.partition
	c.mu.Lock()
	defer c.mu.Unlock()
	if t.isLast || t.ctx.Err() != nil || !c.canBegin(p) {
		return false
	}
	count, offset := min(len(p.queue), c.handler.maxRecords), p.queue[0].Offset
	if offset < p.suspectsEnd {
		count, t.isLast = 1, true
	}
	if t.attempt = 1; offset == p.failedOffset {
		t.attempt += p.failures
	}
	p.begun = append(p.begun, p.queue[:count]...)
	t.current = p.begun[len(p.begun)-count:]
	clear(p.queue[:count])
	p.queue = p.queue[count:]
	return true
}

func (t *turn) acknowledge() {
	c, p := t.consumer, t.partition
	c.mu.Lock()
	defer c.mu.Unlock()
	if t.ctx.Err() != nil {
		return
	}
	for _, record := range t.current {
		if c.acknowledgements.add(record) {
			c.changed.notify()
		}
	}
	p.begun = p.begun[:0]
}

func (t *turn) end() {
	err := t.settle()
	c, p := t.consumer, t.partition
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case err == nil || t.ctx.Err() != nil:
	case detailsOf(err).Code == codes.Aborted:
		c.restart = unavailable("a transaction was aborted: %v", err)
	default:
		c.shutdown.begin(err)
	}
	if unfinished := slices.DeleteFunc(p.begun, func(record *heldRecord) bool { return record.isLost }); len(unfinished) > 0 {
		p.queue = append(unfinished, p.queue...)
	}
	if p.isRecalled {
		c.releaseQueue(p)
	}
	p.cancelTurn(nil)
	p.begun, p.isScheduled = nil, false
	c.turns--
	c.schedule(p)
	c.changed.notify()
}

// settle commits the successful records, and then deals with the failed ones. Its error concerns the consumer.
func (t *turn) settle() error {
	if len(t.uncommitted) > 0 {
		if err := t.commit(t.uncommitted, t.output); blamesRecords(err) {
			t.current, t.err = t.uncommitted, Unrecoverable(err)
		} else if err != nil {
			return err
		}
	}
	if t.err == nil || t.ctx.Err() != nil {
		return nil
	}
	c := t.consumer
	attributes := failureAttributes(t.err, "partition", t.partition.number, "offset", t.current[0].Offset, "attempt", t.attempt)
	var postponed postponeError
	switch {
	case errors.As(t.err, &postponed):
		t.whileOwned(func(p *partition) { c.delay(p, postponed.delay) })
	case len(t.current) > 1:
		c.log.Warn("tidemark: a batch has failed, and its records are processed one by one", attributes...)
		t.whileOwned(func(p *partition) { p.suspectsEnd = t.current[len(t.current)-1].Offset + 1 })
	case t.attempt < c.options.Attempts && !isUnrecoverable(t.err):
		delay := t.backoff()
		c.log.Warn("tidemark: a record has failed", append(attributes, "backoff", delay)...)
		t.whileOwned(func(p *partition) {
			p.failedOffset, p.failures = t.current[0].Offset, t.attempt
			p.suspectsEnd = max(p.suspectsEnd, p.failedOffset+1)
			c.delay(p, delay)
		})
	default:
		c.log.Error("tidemark: a record has failed, and becomes a dead letter", attributes...)
		if err := t.storeDeadLetter(); err != nil {
			return fmt.Errorf("the dead letter for %s cannot be stored: %w", c.deadLetters.fullName, err)
		}
	}
	return nil
}

// blamesRecords reports whether a commit has failed because of its records. If an output topic cannot be created
// with its options, all records would become dead letters.
func blamesRecords(err error) bool {
	switch detailsOf(err).Name {
	case "INVALID_CONFIG", "INVALID_PARTITIONS", "INVALID_REPLICATION_FACTOR":
		return false
	}
	return errors.Is(err, ErrInvalidRequest)
}

// whileOwned calls change under the lock, unless the turn has lost its records.
func (t *turn) whileOwned(change func(*partition)) {
	t.consumer.mu.Lock()
	defer t.consumer.mu.Unlock()
	if t.ctx.Err() == nil {
		change(t.partition)
	}
}

func (t *turn) backoff() time.Duration {
	if chosen := (retryAfterError{}); errors.As(t.err, &chosen) {
		return chosen.delay
	}
	delay := t.consumer.options.Backoff
	for i := 1; i < t.attempt && delay < maxBackoff; i++ {
		delay = min(2*delay, maxBackoff)
	}
	return delay
}

// commit finishes the oldest begun records. Once it has sent its request, it waits for the outcome even if the
// partition is lost, because an abandoned transaction would block readers.
func (t *turn) commit(records []*heldRecord, output transactionContent) error {
	c := t.consumer
	var consumed *pb.ConsumedRecords
	t.whileOwned(func(*partition) {
		consumed = &pb.ConsumedRecords{ResumeToken: c.token, DeliveryIds: deliveryIDs(records)}
	})
	if consumed == nil {
		return t.ctx.Err()
	}
	request := &pb.CommitTransactionRequest{Identity: &pb.CommitTransactionRequest_Consumed{Consumed: consumed}}
	if err := c.client.commit(c.shutdown.handlers, output, request); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	t.partition.begun = t.partition.begun[len(records):]
	return nil
}
