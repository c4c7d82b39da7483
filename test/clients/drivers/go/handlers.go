// Handlers that pass each record or job to the test, and do what it replies.

package main

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"

	"go.opentelemetry.io/otel/trace"

	"tidemark"
)

var (
	replies    sync.Map
	callNumber atomic.Int64
)

func describeItem(data any, key string, headers tidemark.Headers, attempt int) object {
	byName := object{}
	for _, header := range headers {
		byName[header.Key] = tagged(header.Value)
	}
	return object{"data": convert(data, tagged), "key": key, "headers": byName, "attempt": attempt}
}

func describeRecord[T any](record *tidemark.Record[T]) object {
	item := describeItem(record.Data, record.Key, record.Headers, record.Attempt)
	item["topic"], item["partition"] = record.Topic, record.Partition
	if record.IsTombstone {
		item["data"] = object{"$tombstone": true}
	}
	return item
}

func write(tx *tidemark.Transaction, outputs []command) (err error) {
	for _, output := range outputs {
		jobs, records := queue(output.Queue), topic(output.Topic)
		if output.Later != "" {
			codec := tidemark.Codec{Marshal: func(any) ([]byte, error) { return nil, later[output.Later] }}
			jobs = tidemark.NewQueue[any](client, output.Queue, &tidemark.QueueOptions{Codec: codec})
			records = tidemark.NewTopic[any](client, output.Topic, &tidemark.TopicOptions{Codec: codec})
		}
		if output.Queue != "" {
			err = jobs.AddIn(tx, output.Data.value, output.addOptions())
		} else {
			err = records.SendIn(tx, output.Data.value, output.sendOptions())
		}
		if err != nil {
			break
		}
	}
	return err
}

// ask waits for the test to decide the outcome of a handler. It reports a request to stop, and keeps waiting.
func (c command) ask(ctx context.Context, item object, tx *tidemark.Transaction) (any, error) {
	number, answered := callNumber.Add(1), make(chan command, 1)
	replies.Store(number, answered)
	item["spanId"] = trace.SpanContextFromContext(ctx).SpanID()
	emit(object{"id": c.ID, "call": number, "item": item})
	defer context.AfterFunc(ctx, func() { emit(object{"told": number}) })()
	reply := <-answered
	if err := write(tx, reply.Outputs); err != nil {
		return nil, err
	}
	switch failure := errors.New(reply.Failure); reply.Kind {
	case "RetryAfter":
		return nil, tidemark.RetryAfter(reply.DelayMs.duration(), failure)
	case "Postpone":
		return nil, tidemark.Postpone(reply.DelayMs.duration())
	case "Unrecoverable":
		return nil, tidemark.Unrecoverable(failure)
	case "Error":
		return nil, failure
	}
	return reply.Data.value, nil
}

func (c command) transform(ctx context.Context, record *tidemark.Record[any], tx *tidemark.Transaction) error {
	_, err := c.ask(ctx, describeRecord(record), tx)
	return err
}

func (c command) process(ctx context.Context, record *tidemark.Record[any]) error {
	return c.transform(ctx, record, nil)
}

func (c command) processBatch(ctx context.Context, records []*tidemark.Record[any]) error {
	for _, record := range records {
		if err := c.process(ctx, record); err != nil {
			return err
		}
	}
	return nil
}

func (c command) capitalize(_ context.Context, record *tidemark.Record[any], tx *tidemark.Transaction) error {
	return topic(c.Target).SendIn(tx, strings.ToUpper(record.Data.(string)), &tidemark.SendOptions{Key: record.Key})
}

func (c command) work(ctx context.Context, job *tidemark.Job[any]) (any, error) {
	item := describeItem(job.Data, job.Key, job.Headers, job.Attempt)
	if c.LoadsChildren {
		children, err := job.Children(ctx)
		if err != nil {
			return nil, err
		}
		item["children"] = each(children, func(child tidemark.Child) object {
			return object{"id": child.ID, "state": child.State, "result": child.Result}
		})
	}
	return c.ask(ctx, item, job.Transaction)
}
