// A consumer gives each partition with waiting records a turn, up to Concurrency at a time. A turn calls the handler
// for consecutive records of its partition, on a goroutine of its own. It has four steps:
//
//  1. It passes the client's suspectGate, which makes other turns wait while a suspect runs.
//  2. It takes records from the partition's queue and calls the handler, until a call fails or the turn is long
//     enough. A plain consumer acknowledges each success. A transactional one collects the output.
//  3. It commits that output, and then decides what happens to the records of a failed call (consumer_attempt.go).
//  4. It returns the records that it has not finished to the queue, and frees its slot.
//
// A record is isolated if it has failed before, alone or in a batch, or if it is a suspect. It gets a turn of its own,
// so that its outcome concerns no other record. A suspect is a record that may have crashed a process, which the broker
// has marked. It also runs alone in the whole client, so that a further crash costs no other record an attempt.
//
// If a handler ignores its time limit, the watchdog's goroutine runs steps 3 and 4 instead. So the fields of a turn
// need no lock: one goroutine uses them at a time. The consumer and the partition need consumer.mu.

package tidemark

import (
	"context"
	"errors"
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
)

type turn struct {
	consumer  *consumer
	partition *partition
	handler   recordHandler
	// ctx ends when the turn's results are of no use, because it has lost its records or the shutdown is over.
	ctx      context.Context
	watchdog watchdog

	// isForSuspect means that the turn's record is a suspect. isAlone means that the gate has let it begin while no
	// other turn was running, so that a crash during the call counts as its attempt.
	isForSuspect, isAlone bool
	leaveGate             func()

	// These fields describe the last call of the handler. The turn makes no call after an isolated record.
	current    []*heldRecord
	attempt    int
	isIsolated bool
	failure    error

	// A transactional turn has processed these records, and has not yet committed their output.
	uncommitted []*heldRecord
	output      transactionContent
}

// run does all four steps. Each path through it leads to one call of end, here, in call or in the watchdog.
func (t *turn) run() {
	c := t.consumer
	if t.isForSuspect {
		t.leaveGate, t.isAlone = c.client.gate.take(c.shutdown.stopping)
	} else {
		t.leaveGate = c.client.gate.share(c.shutdown.stopping)
	}
	if t.leaveGate == nil || !t.take() || !t.beginAttempt() {
		t.end()
		return
	}
	// A last attempt stays alone however slow it is, or the crash of another record would make it a dead letter.
	if t.isAlone && t.attempt < c.options.Attempts {
		t.leaveGate = c.client.gate.shareIfSlow()
	}

	// No call begins later than maxTurnTime after the first, so one deadline serves all calls of the turn.
	limit := maxTurnTime + c.options.MaxProcessingTime
	ctx, cancel := context.WithTimeoutCause(t.ctx, limit, errTimeLimit)
	defer cancel()
	t.watchdog.start(c.shutdown.monitor, limit, func() {
		t.failure = errAbandoned
		t.end()
	})
	for began := time.Now(); t.watchdog.beginCall(); {
		if !t.call(ctx, began) {
			return
		}
	}
	t.end()
}

// call runs the handler for the current records. It then takes the next ones and returns true, or ends the turn.
// That happens in a deferred function, because a handler can also leave with runtime.Goexit.
func (t *turn) call(ctx context.Context, began time.Time) (continues bool) {
	var output transactionContent
	err, records, attempt := errGoexit, t.current, t.attempt
	defer func() {
		if !t.watchdog.endCall() {
			// The watchdog has abandoned this call and ended the turn, whose fields must not be used any more.
			output.watching.report(errAbandoned)
			t.consumer.resumeAfterAbandoned()
			return
		}
		// A handler whose context has ended may have returned early, so its success does not count.
		if t.failure = err; err == nil && ctx.Err() != nil {
			t.failure = context.Cause(ctx)
		}
		if t.failure == nil {
			t.succeed(output)
			continues = !t.isIsolated && time.Since(began) < maxTurnTime && t.output.sizeBytes < maxTurnBytes && t.take()
		} else {
			output.watching.report(t.failure)
		}
		if !continues {
			t.watchdog.stop()
			t.end()
		}
	}()
	if client := t.consumer.client; client.hasMiddleware() {
		output, err = client.callThroughMiddleware(ctx, t.consumer.describe(records, attempt), t.handler.with(records, attempt))
	} else {
		output, err = t.handler.with(records, attempt).guarded(ctx)
	}
	return false // The deferred function decides.
}

// take moves the records for the next call from the queue to the begun ones. It returns false if there are none.
func (t *turn) take() bool {
	c, p := t.consumer, t.partition
	c.mu.Lock()
	defer c.mu.Unlock()
	if t.ctx.Err() != nil || !c.canBegin(p) {
		return false
	}
	first, isFirstCall := p.queue[0], t.current == nil
	isIsolated := p.isIsolated(first)
	if first.Suspect != t.isForSuspect || isIsolated && !isFirstCall {
		return false // The record needs another kind of turn.
	}
	count := 1
	for !isIsolated && count < min(len(p.queue), c.options.MaxRecords) && !p.isIsolated(p.queue[count]) {
		count++
	}
	p.begun = append(p.begun, p.queue[:count]...)
	t.current, t.attempt, t.isIsolated = p.begun[len(p.begun)-count:], p.usedAttempts(first)+1, isIsolated
	clear(p.queue[:count])
	p.queue = p.queue[count:]
	return true
}

// succeed finishes the current records, or keeps them with their output until the turn commits.
func (t *turn) succeed(output transactionContent) {
	if t.consumer.isTransactional {
		t.uncommitted = append(t.uncommitted, t.current...)
		t.output.append(output)
	} else {
		t.acknowledge()
	}
}

// acknowledge finishes the current records of a plain consumer.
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
	if t.isAlone {
		// Until the broker has stored this, a crash by the next record would use an attempt of this one.
		ids := c.flushAcknowledgements()
		c.await(t.ctx, func() bool { return c.acknowledgements.areConfirmed(ids) })
	}
}

// end runs steps 3 and 4.
func (t *turn) end() {
	err := t.commitOutput()
	if err == nil && t.failure != nil && t.ctx.Err() == nil {
		err = t.handleFailure()
	}
	if t.leaveGate != nil {
		t.leaveGate()
	}

	c, p := t.consumer, t.partition
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case err == nil || t.ctx.Err() != nil:
	case detailsOf(err).Code == codes.Aborted || c.client.login.canRenew(err):
		// A new stream begins at the committed offsets, and so repeats the records without using an attempt.
		c.restart = unavailable("the outcome of some records was not stored: %v", err)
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
	c.dropIfRevoked(p)
	c.schedule(p)
	c.changed.notify()
}

// commitOutput commits the successful records of a transactional turn. If a broker refuses their output, they
// become the failed records. Its error concerns the consumer.
func (t *turn) commitOutput() error {
	if len(t.uncommitted) == 0 {
		return nil
	}
	err := t.commit(t.uncommitted, t.output)
	t.output.watching.report(err)
	if !blamesRecords(err) {
		return err
	}
	t.current, t.failure = t.uncommitted, Unrecoverable(err)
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

// commit finishes the oldest begun records. Once it has sent its request, it waits for the outcome even if the
// partition is lost, because a transaction that is left open would block readers.
func (t *turn) commit(records []*heldRecord, output transactionContent) error {
	c := t.consumer
	c.mu.Lock()
	consumed, err := &pb.ConsumedRecords{ResumeToken: c.token, DeliveryIds: deliveryIDs(records)}, t.ctx.Err()
	c.mu.Unlock()
	if err != nil {
		return err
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
