package tidemark

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"
)

const (
	maxUnacknowledged    = 10_000
	maxProcessingTimeout = 24 * time.Hour
)

// ProcessOptions configures [Topic.Process], [Topic.ProcessBatches], [Topic.Transform] and [ProcessTopics].
type ProcessOptions struct {
	// Concurrency is the number of partitions that are processed at the same time. The default is 16.
	Concurrency int
	// Attempts is the number of failures after which a record becomes a dead letter. The default is 5. The
	// group counts up to 100 of them across consumers and restarts, and a crash of the process counts too.
	Attempts int
	// Backoff is the delay after the first failure, and doubles up to an hour. The default is 10 seconds.
	Backoff time.Duration
	// DeadLetterTopic is created when it is first needed. The default is the group's name with "-dead".
	DeadLetterTopic string
	// Start applies to a new group.
	Start Start
	// MaxProcessingTime fails an attempt, and ends the context of its handler. A handler that has not
	// returned a second later is abandoned: its outcome is ignored, and its partition moves to another consumer
	// if there is one. The default is an hour, and the maximum is a day.
	MaxProcessingTime time.Duration
	// MaxRecords limits the size of a batch in ProcessBatches. The default is 500.
	MaxRecords int
	// Member is a unique name in the group, with which a restarted process gets its partitions back at once.
	// If several consumers of a client have the same name and group, the later ones get a suffix.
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
// dead letter after the last attempt, after an [Unrecoverable] error, or if it cannot be decoded. After
// a crash, the records that may have caused it run one at a time in the client, so that only the cause uses attempts.
//
// When ctx ends, Process lets the running handlers finish, leaves the group, and returns nil. The context of a
// handler has the values of ctx, but ends only if its partition is lost, after MaxProcessingTime, or after
// ShutdownTimeout. Process outlasts outages, and returns early only with a permanent error.
func (t *Topic[T]) Process(ctx context.Context, group string, handler func(context.Context, *Record[T]) error, options *ProcessOptions) error {
	return ProcessTopics(ctx, []*Topic[T]{t}, group, handler, options)
}

// ProcessTopics is like [Topic.Process], but one consumer reads 1 to 1,000 topics of the same client. The codec of
// its own topic decodes each record. If the topics have different kinds of data, use the type json.RawMessage or any.
func ProcessTopics[T any](ctx context.Context, topics []*Topic[T], group string, handler func(context.Context, *Record[T]) error, options *ProcessOptions) error {
	o := orZero(options)
	o.MaxRecords = 1
	return consume(ctx, topics, group, o, false, func(t *Topic[T]) recordHandler {
		return func(ctx context.Context, held []*heldRecord, attempt int) (none transactionContent, _ error) {
			record, err := t.recordOf(held[0].ReceivedRecord, attempt)
			if err != nil {
				return none, conversionFailure(err)
			}
			return none, handler(ctx, record)
		}
	})
}

// ProcessBatches is like [Topic.Process], but passes the records of one partition that have arrived. If the
// handler fails, it gets these records again one by one, so that only bad records become dead letters.
func (t *Topic[T]) ProcessBatches(ctx context.Context, group string, handler func(context.Context, []*Record[T]) error, options *ProcessOptions) error {
	o := orZero(options)
	o.MaxRecords = cmp.Or(o.MaxRecords, 500)
	return consume(ctx, []*Topic[T]{t}, group, o, false, func(*Topic[T]) recordHandler {
		return func(ctx context.Context, held []*heldRecord, attempt int) (none transactionContent, err error) {
			records := make([]*Record[T], len(held))
			for i := range held {
				if records[i], err = t.recordOf(held[i].ReceivedRecord, attempt); err != nil {
					return none, conversionFailure(err)
				}
			}
			return none, handler(ctx, records)
		}
	})
}

// Transform is like [Topic.Process], but commits the handler's transaction together with the group's position.
// So its records are stored exactly once, although the handler can run again. With ACLs, it needs the
// permission to write with the transactional IDs that begin with the group's name and a slash.
func (t *Topic[T]) Transform(ctx context.Context, group string, handler func(context.Context, *Record[T], *Transaction) error, options *ProcessOptions) error {
	o := orZero(options)
	o.MaxRecords = 1
	return consume(ctx, []*Topic[T]{t}, group, o, true, func(*Topic[T]) recordHandler {
		return func(ctx context.Context, held []*heldRecord, attempt int) (transactionContent, error) {
			record, err := t.recordOf(held[0].ReceivedRecord, attempt)
			if err != nil {
				return transactionContent{}, conversionFailure(err)
			}
			tx := &Transaction{ctx: ctx}
			return tx.run(func() error { return handler(ctx, record, tx) })
		}
	})
}

// A recordHandler hides the type of the data, and the form of the application's handler. It returns the content
// of the handler's transaction.
type recordHandler func(ctx context.Context, records []*heldRecord, attempt int) (transactionContent, error)

func (handle recordHandler) with(records []*heldRecord, attempt int) handlerCall {
	return func(ctx context.Context) (transactionContent, error) { return handle(ctx, records, attempt) }
}

func consume[T any](ctx context.Context, topics []*Topic[T], group string, o ProcessOptions, isTransactional bool, handlerFor func(*Topic[T]) recordHandler) error {
	if len(topics) == 0 {
		return invalid("the list of topics is empty; pass at least one")
	}
	client, identity, handlers := topics[0].client, WorkerStatus{Group: group}, map[string]recordHandler{}
	for _, t := range topics {
		identity.Topics, handlers[t.fullName] = append(identity.Topics, t.name), handlerFor(t)
	}
	o.Concurrency = cmp.Or(o.Concurrency, 16)
	o.Attempts = cmp.Or(o.Attempts, 5)
	o.Backoff = cmp.Or(o.Backoff, 10*time.Second)
	o.DeadLetterTopic = cmp.Or(o.DeadLetterTopic, group+"-dead")
	o.MaxProcessingTime = cmp.Or(o.MaxProcessingTime, time.Hour)
	o.Pauser = cmp.Or(o.Pauser, &Pauser{})
	setUp := func(ctx context.Context) error {
		if err := cmp.Or(requireUnit("Backoff", o.Backoff), requireUnit("MaxProcessingTime", o.MaxProcessingTime)); err != nil {
			return err
		}
		switch {
		case min(o.Concurrency, o.Attempts, o.MaxRecords) < 0 || min(o.Backoff, o.MaxProcessingTime) < 0:
			return invalid("a field of ProcessOptions is negative; use 0 for its default")
		case o.MaxProcessingTime > maxProcessingTimeout:
			return invalid("MaxProcessingTime is %v, above the maximum of %v", o.MaxProcessingTime, maxProcessingTimeout)
		case slices.Contains(identity.Topics, o.DeadLetterTopic):
			return invalid("the dead letters would return to %s; set another DeadLetterTopic", o.DeadLetterTopic)
		case len(handlers) < len(topics) || slices.ContainsFunc(topics, func(t *Topic[T]) bool { return t.client != client }):
			return invalid("a topic is listed twice or belongs to another client; list each topic of one client once")
		}
		for _, t := range topics {
			// A plain topic with such a name would prevent the creation of the queue to which the name belongs.
			if strings.HasSuffix(t.name, "-dead") || strings.HasSuffix(t.name, "-job-events") {
				continue
			}
			if err := t.ensure(ctx); err != nil {
				return err
			}
		}
		return nil
	}
	return client.runWorker(ctx, identity, setUp, newConsumer(client, group, o, handlers, isTransactional).run)
}
