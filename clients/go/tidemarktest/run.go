// These functions run the library's own worker or consumer for a single delivery. So the data passes the codec, the
// client's middleware runs, and a transaction is stored only on success.

package tidemarktest

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"math"
	"time"

	"tidemark"
	pb "tidemark/v1"
)

const (
	group           = "test"
	deadLetterTopic = "test-dead"
)

// Outcome is the result of one call of a handler.
type Outcome struct {
	// Err is nil after a success. Otherwise, it is the error that the handler has returned, or it describes another
	// failure, such as a panic or a result that cannot be encoded.
	Err error
	// Unrecoverable means that the error allows no further attempt. Postponed means that the attempt is not used.
	Unrecoverable, Postponed bool
	// Only a job has these fields. Result and Progress are JSON, and Progress is the last value.
	Result, Progress json.RawMessage
	Logs             []string
}

// RunJob calls a handler with a made-up job, as [tidemark.Queue.Process] would. The default Attempt is 1. The
// job's Children returns the given ones.
func RunJob[T any](client *OfflineClient, queue *tidemark.Queue[T], job tidemark.Job[T], handler func(context.Context, *tidemark.Job[T]) (any, error), children ...tidemark.Child) Outcome {
	client.t.Helper()
	data, err := queue.Encode(job.Data)
	client.check(err)
	d := &delivery{children: children, job: &pb.DeliveredJob{
		DeliveryId: []byte("job"), Data: data, Id: cmp.Or(job.ID, "test-job"), Key: job.Key, Name: job.Name,
		Headers: toProto(job.Headers), Topic: cmp.Or(job.Topic, queue.Name()), Revision: int32(job.Revision),
		Attempt: int32(max(job.Attempt, 1)), LastAttempt: job.LastAttempt,
	}}
	return client.deliver(d, func(ctx context.Context) error {
		return queue.Process(ctx, func(ctx context.Context, job *tidemark.Job[T]) (result any, err error) {
			err = d.observe(func() (err error) {
				result, err = handler(ctx, job)
				return err
			})
			return result, err
		}, nil)
	})
}

// RunRecord calls a handler with a made-up record, as [tidemark.Topic.Process] would. The record's value comes from
// Data, unless it has a Value or IsTombstone. The default Attempt is 1.
func RunRecord[T any](client *OfflineClient, topic *tidemark.Topic[T], record tidemark.Record[T], handler func(context.Context, *tidemark.Record[T]) error) Outcome {
	client.t.Helper()
	d := recordDelivery(client, topic, record)
	return client.deliver(d, func(ctx context.Context) error {
		return topic.Process(ctx, group, func(ctx context.Context, record *tidemark.Record[T]) error {
			return d.observe(func() error { return handler(ctx, record) })
		}, processOptions())
	})
}

// RunTransform is like [RunRecord] for a handler of [tidemark.Topic.Transform].
func RunTransform[T any](client *OfflineClient, topic *tidemark.Topic[T], record tidemark.Record[T], handler func(context.Context, *tidemark.Record[T], *tidemark.Transaction) error) Outcome {
	client.t.Helper()
	d := recordDelivery(client, topic, record)
	return client.deliver(d, func(ctx context.Context) error {
		return topic.Transform(ctx, group, func(ctx context.Context, record *tidemark.Record[T], tx *tidemark.Transaction) error {
			return d.observe(func() error { return handler(ctx, record, tx) })
		}, processOptions())
	})
}

func recordDelivery[T any](client *OfflineClient, topic *tidemark.Topic[T], record tidemark.Record[T]) *delivery {
	client.t.Helper()
	received := &pb.ReceivedRecord{
		DeliveryId: []byte("record"), Value: record.Value, Key: []byte(record.Key), Headers: toProto(record.Headers),
		Partition: int32(record.Partition), Offset: record.Offset, UsedAttempts: int32(max(record.Attempt-1, 0)),
		TimestampMs: cmp.Or(record.Timestamp, time.Now()).UnixMilli(),
	}
	if record.Value == nil && !record.IsTombstone {
		var err error
		received.Value, err = topic.Encode(record.Data)
		client.check(err)
	}
	return &delivery{record: received}
}

func toProto(headers tidemark.Headers) (converted []*pb.Header) {
	for _, header := range headers {
		converted = append(converted, &pb.Header{Key: header.Key, Value: header.Value})
	}
	return converted
}

// A delivery is the job or the record that the stub sends to the next worker or consumer.
type delivery struct {
	job      *pb.DeliveredJob
	children []tidemark.Child
	record   *pb.ReceivedRecord
	// finish stops the worker or consumer, once the stub has seen its outcome.
	finish context.CancelFunc

	outcome      Outcome // stubBroker.mu guards it.
	handlerError error
}

// processOptions allows so many attempts that only an unrecoverable error makes a dead letter.
func processOptions() *tidemark.ProcessOptions {
	return &tidemark.ProcessOptions{Attempts: math.MaxInt32, DeadLetterTopic: deadLetterTopic}
}

// observe keeps the error of a handler, of which at most the text reaches the stub.
func (d *delivery) observe(call func() error) error {
	defer func() {
		if value := recover(); value != nil {
			d.handlerError = fmt.Errorf("panic: %v", value)
			panic(value)
		}
	}()
	d.handlerError = call()
	return d.handlerError
}

func (c *OfflineClient) deliver(d *delivery, process func(context.Context) error) Outcome {
	c.t.Helper()
	c.delivering.Lock()
	defer c.delivering.Unlock()
	ctx, finish := context.WithCancel(context.Background())
	defer finish()
	d.finish = finish
	c.broker.delivery.Store(d)
	defer c.broker.delivery.Store(nil)
	c.check(process(ctx))
	c.broker.mu.Lock()
	defer c.broker.mu.Unlock()
	outcome := d.outcome
	if outcome.Err != nil { // Middleware can turn the handler's error into a success.
		outcome.Err = cmp.Or(d.handlerError, outcome.Err)
	}
	return outcome
}
