package tidemark

import (
	"cmp"
	"context"
	"strings"
	"time"
)

const (
	maxUnacknowledged    = 10_000
	maxProcessingTimeout = 24 * time.Hour
)

// ProcessOptions configures [Topic.Process], [Topic.ProcessBatches] and [Topic.Transform].
type ProcessOptions struct {
	// Concurrency is the number of partitions that are processed at the same time. The default is 16.
	Concurrency int
	// Attempts is the number of failures after which a record becomes a dead letter. The default is 5. Each
	// consumer counts by itself.
	Attempts int
	// Backoff is the delay after the first failure, and doubles up to an hour. The default is 10 seconds.
	Backoff time.Duration
	// DeadLetterTopic is created when it is first needed. The default is the group's name with "-dead".
	DeadLetterTopic string
	// Start applies to a new group.
	Start Start
	// MaxProcessingTime fails an attempt, and ends the context of its handler. The default is an hour, and the
	// maximum is a day.
	MaxProcessingTime time.Duration
	// MaxRecords limits the size of a batch in ProcessBatches. The default is 500.
	MaxRecords int
	// Member is a unique name in the group, with which a restarted process gets its partitions back at once.
	Member string
	// Pauser lets the application pause partitions.
	Pauser *Pauser
	// OnReady is called once, when the consumer has joined and the group's start is fixed. It must not block.
	OnReady func()
}

// Process joins a consumer group, and calls the handler for each committed record, at least once. It calls
// the handler in order within a partition, and concurrently for different partitions.
//
// After an error or a panic, only that record's partition waits for the next attempt. The record becomes a
// dead letter after the last attempt, after an [Unrecoverable] error, or if it cannot be decoded.
//
// When ctx ends, Process lets the running handlers finish, leaves the group, and returns nil. The context of a
// handler has the values of ctx, but ends only if its partition is lost, after MaxProcessingTime, or after
// ShutdownTimeout. Process outlasts outages, and returns early only with a permanent error.
func (t *Topic[T]) Process(ctx context.Context, group string, handler func(context.Context, *Record[T]) error, options *ProcessOptions) error {
	return t.consume(ctx, group, options, recordHandler{
		maxRecords: 1,
		handle: func(ctx context.Context, held []*heldRecord, attempt int, _ *Transaction) error {
			record, err := t.recordOf(held[0].ReceivedRecord, attempt)
			if err != nil {
				return Unrecoverable(err)
			}
			return handler(ctx, record)
		},
	})
}

// ProcessBatches is like [Topic.Process], but passes the records of one partition that have arrived. If the
// handler fails, it gets these records again one by one, so that only bad records become dead letters.
func (t *Topic[T]) ProcessBatches(ctx context.Context, group string, handler func(context.Context, []*Record[T]) error, options *ProcessOptions) error {
	return t.consume(ctx, group, options, recordHandler{
		maxRecords: cmp.Or(orZero(options).MaxRecords, 500),
		handle: func(ctx context.Context, held []*heldRecord, attempt int, _ *Transaction) (err error) {
			records := make([]*Record[T], len(held))
			for i := range held {
				if records[i], err = t.recordOf(held[i].ReceivedRecord, attempt); err != nil {
					return Unrecoverable(err)
				}
			}
			return handler(ctx, records)
		},
	})
}

// Transform is like [Topic.Process], but commits the handler's transaction together with the group's position.
// So its records are stored exactly once, although the handler can run again. With ACLs, it needs the
// permission to write with the transactional IDs that begin with the group's name and a slash.
func (t *Topic[T]) Transform(ctx context.Context, group string, handler func(context.Context, *Record[T], *Transaction) error, options *ProcessOptions) error {
	return t.consume(ctx, group, options, recordHandler{
		maxRecords: 1, isTransactional: true,
		handle: func(ctx context.Context, held []*heldRecord, attempt int, tx *Transaction) error {
			record, err := t.recordOf(held[0].ReceivedRecord, attempt)
			if err != nil {
				return Unrecoverable(err)
			}
			return handler(ctx, record, tx)
		},
	})
}

// A recordHandler hides the type of the data, and the form of the application's handler.
type recordHandler struct {
	maxRecords      int
	isTransactional bool
	handle          func(ctx context.Context, records []*heldRecord, attempt int, tx *Transaction) error
}

func (t *Topic[T]) consume(ctx context.Context, group string, options *ProcessOptions, handler recordHandler) error {
	o := orZero(options)
	o.Concurrency = cmp.Or(o.Concurrency, 16)
	o.Attempts = cmp.Or(o.Attempts, 5)
	o.Backoff = cmp.Or(o.Backoff, 10*time.Second)
	o.DeadLetterTopic = cmp.Or(o.DeadLetterTopic, group+"-dead")
	o.MaxProcessingTime = cmp.Or(o.MaxProcessingTime, time.Hour)
	o.Pauser = cmp.Or(o.Pauser, &Pauser{})
	switch {
	case min(o.Concurrency, o.Attempts, o.MaxRecords) < 0 || min(o.Backoff, o.MaxProcessingTime) < 0:
		return invalid("a field of ProcessOptions is negative; use 0 for its default")
	case o.MaxProcessingTime > maxProcessingTimeout:
		return invalid("MaxProcessingTime is %v, above the maximum of %v", o.MaxProcessingTime, maxProcessingTimeout)
	case o.DeadLetterTopic == t.name:
		return invalid("the dead letters would return to %s; set another DeadLetterTopic", t.name)
	}
	setUp := t.ensure
	if strings.HasSuffix(t.name, "-dead") || strings.HasSuffix(t.name, "-job-events") {
		// A plain topic with such a name would prevent the creation of the queue to which the name belongs.
		setUp = func(context.Context) error { return nil }
	}
	return t.client.runWorker(ctx, setUp, newConsumer(t.client, t.fullName, group, o, handler).run)
}
