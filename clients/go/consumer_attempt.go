// A turn reports the attempts of a record to the broker, which keeps their number across crashes and rebalances.
// Brokers of version 0.1.0 take no reports, so the partition also counts them.

package tidemark

import (
	"bytes"
	"errors"
	"fmt"
	"time"

	"google.golang.org/protobuf/proto"

	pb "tidemark/v1"
)

const (
	maxBackoff = time.Hour
	// A broker counts up to this many attempts of a record.
	maxReportedAttempt = 100
)

var errNoAttemptLeft = errors.New("the last attempt has timed out, crashed its process or failed in another member")

// beginAttempt runs before the first call of a turn. It returns false if the handler must not be called.
func (t *turn) beginAttempt() bool {
	c := t.consumer
	c.mu.Lock()
	defer c.mu.Unlock()
	if t.attempt > c.options.Attempts {
		t.attempt--
		t.failure = errNoAttemptLeft
		return false
	}
	if t.isAlone {
		t.report(&pb.AttemptReport{Event: &pb.AttemptReport_Begun{Begun: &pb.AttemptBegun{}}})
	}
	return t.ctx.Err() == nil
}

// handleFailure lets the current records wait for another attempt, or stores a dead letter. Its error concerns
// the consumer.
func (t *turn) handleFailure() error {
	c, p, first := t.consumer, t.partition, t.current[0]
	log := c.log.With(failureAttributes(t.failure, "topic", p.topic, "partition", p.number, "offset", first.Offset, "attempt", t.attempt)...)
	var postponed postponeError
	switch {
	case t.failure == errAbandoned:
		log.Error("tidemark: a handler has ignored its time limit, and is abandoned", "limit", c.options.MaxProcessingTime)
		t.whileOwned(t.giveUpPartition)
	case errors.As(t.failure, &postponed):
		if postponed.cause != nil {
			log.Warn("tidemark: a record is postponed", "delay", postponed.delay)
		}
		t.whileOwned(func() {
			report := &pb.AttemptReport{Event: &pb.AttemptReport_Postponed{Postponed: attemptDelay(postponed.delay)}}
			t.retryLater(report, t.attempt-1, postponed.delay)
		})
	case len(t.current) > 1:
		log.Warn("tidemark: a batch has failed, and its records are processed one by one")
		t.whileOwned(t.isolateCurrent)
	case t.attempt < c.options.Attempts && !isUnrecoverable(t.failure):
		delay := t.backoff()
		log.Warn("tidemark: a record has failed", "backoff", delay)
		t.whileOwned(func() {
			t.isolateCurrent()
			t.retryLater(&pb.AttemptReport{Event: &pb.AttemptReport_Failed{Failed: attemptDelay(delay)}}, t.attempt, delay)
		})
	default:
		log.Error("tidemark: a record has failed, and becomes a dead letter")
		if err := t.storeDeadLetter(); err != nil {
			return fmt.Errorf("the dead letter for %s cannot be stored: %w", c.deadLetters.fullName, err)
		}
	}
	return nil
}

// whileOwned calls change with consumer.mu, unless the turn has lost its records.
func (t *turn) whileOwned(change func()) {
	t.consumer.mu.Lock()
	defer t.consumer.mu.Unlock()
	if t.ctx.Err() == nil {
		change()
	}
}

func (t *turn) isolateCurrent() {
	retry := &t.partition.retry
	retry.isolateBelow = max(retry.isolateBelow, t.current[len(t.current)-1].Offset+1)
}

// retryLater pauses the partition only after the report, because the pause gives the record back to the broker.
func (t *turn) retryLater(report *pb.AttemptReport, usedAttempts int, delay time.Duration) {
	p := t.partition
	if t.report(report); t.ctx.Err() == nil {
		p.retry.offset, p.retry.usedAttempts = t.current[0].Offset, usedAttempts
		t.consumer.delay(p, delay)
	}
}

// giveUpPartition lets the group move the partition away from a handler that is still running. The next attempt
// needs no backoff, because the time limit has passed since this one began.
//
// With a broker that takes no reports, the partition stays here.
func (t *turn) giveUpPartition() {
	if t.isolateCurrent(); len(t.current) > 1 {
		return // A report would blame the first record of the batch. Its records run one by one to find the cause.
	}
	t.partition.retry.offset, t.partition.retry.usedAttempts = t.current[0].Offset, t.attempt
	t.report(&pb.AttemptReport{Event: &pb.AttemptReport_TimedOut{TimedOut: attemptDelay(0)}})
}

func (t *turn) backoff() time.Duration {
	if delay, isChosen := requestedDelay(t.failure); isChosen {
		return delay
	}
	delay := t.consumer.options.Backoff
	for i := 1; i < t.attempt && delay < maxBackoff; i++ {
		delay = min(2*delay, maxBackoff)
	}
	return delay
}

func attemptDelay(delay time.Duration) *pb.AttemptDelay {
	return &pb.AttemptDelay{DelayMs: milliseconds(min(delay, maxDelay))}
}

// report completes a report about the first current record, and waits until a broker has stored it. The record
// stays begun meanwhile, so a resumed stream still holds it. It needs consumer.mu, which it releases while it waits.
func (t *turn) report(report *pb.AttemptReport) {
	c, p := t.consumer, t.partition
	report.DeliveryId, report.Attempt = t.current[0].DeliveryId, clamp32(min(t.attempt, maxReportedAttempt))
	p.report = report
	c.sendReport(p)
	c.await(t.ctx, func() bool { return p.report == nil })
	p.report = nil
}

// sendReport waits for `joined`, which says whether the broker of this stream takes reports.
func (c *consumer) sendReport(p *partition) {
	switch {
	case p.report == nil || !c.isJoined:
	case !c.countsAttempts:
		p.report = nil
	default:
		c.flushAcknowledgements() // A report must concern the oldest record that is not acknowledged.
		c.send(&pb.ConsumeRecordsRequest{Kind: &pb.ConsumeRecordsRequest_Attempt{Attempt: p.report}})
	}
}

// reporting returns the partition whose turn waits for a report about a record, or nil.
func (c *consumer) reporting(deliveryID []byte) *partition {
	for _, p := range c.partitions {
		if p.report != nil && bytes.Equal(p.report.DeliveryId, deliveryID) {
			return p
		}
	}
	return nil
}

// confirmReport takes a report that the broker has stored. After `timed_out`, the records belong to the group
// again, also if the revocation is still on its way.
func (c *consumer) confirmReport(stored *pb.AttemptReport) {
	if p := c.reporting(stored.DeliveryId); p != nil && proto.Equal(p.report, stored) {
		if p.report = nil; stored.GetTimedOut() != nil {
			p.loseFrom(0)
		}
	}
}
