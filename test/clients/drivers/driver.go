// Runs the commands of library-client.ts with the Go library. Usage: driver SETTINGS
package main

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"log"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"tidemark"
)

type object = map[string]any

type command struct {
	ID, Call                               int64
	Operation, Name, Group, Job, Key, Acks string
	Target, DeadLetterTopic, Failure       string
	Data                                   any
	Records                                []command
	Raw, Follow                            bool
	Concurrency, BackoffMs                 int
}

var (
	ctx             = context.Background()
	client          *tidemark.Client
	producers       = map[string]*tidemark.Producer[any]{}
	topics, replies sync.Map
	callNumber      atomic.Int64
	kinds           = map[string]error{
		"Unavailable": tidemark.ErrUnavailable, "Authentication": tidemark.ErrAuthentication,
		"PermissionDenied": tidemark.ErrPermissionDenied, "InvalidRequest": tidemark.ErrInvalidRequest,
		"NotFound": tidemark.ErrNotFound, "Conflict": tidemark.ErrConflict, "Closed": tidemark.ErrClosed,
	}
)

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func emit(message object) {
	must(json.NewEncoder(os.Stdout).Encode(message))
}

func describe(err error) object {
	described := object{"kind": "", "name": "", "message": err.Error()}
	for kind, class := range kinds {
		if errors.Is(err, class) {
			described["kind"] = kind
		}
	}
	if named := new(tidemark.Error); errors.As(err, &named) {
		described["name"] = named.Name
	}
	if errors.As(err, new(*tidemark.JobFailedError)) {
		described["kind"] = "JobFailed"
	}
	return described
}

func topic(name string) *tidemark.Topic[any] {
	found, _ := topics.LoadOrStore(name, tidemark.NewTopic[any](client, name, nil))
	return found.(*tidemark.Topic[any])
}

func itemOf[T any](record *tidemark.Record[T]) object {
	return object{"data": record.Data, "key": record.Key, "attempt": record.Attempt, "partition": record.Partition}
}

// ask waits for the test to decide the outcome of a handler.
func (c command) ask(item object) (any, error) {
	number, answered := callNumber.Add(1), make(chan command, 1)
	replies.Store(number, answered)
	emit(object{"id": c.ID, "call": number, "item": item})
	reply := <-answered
	if reply.Failure != "" {
		return nil, errors.New(reply.Failure)
	}
	return reply.Data, nil
}

func (c command) send() (err error) {
	options := &tidemark.SendOptions{Key: c.Key}
	switch {
	case c.Raw:
		value, _ := base64.StdEncoding.DecodeString(c.Data.(string))
		_, err = tidemark.NewTopic[[]byte](client, c.Name, nil).Send(ctx, value, options)
	case c.Acks == "leader":
		_, err = tidemark.NewTopic[any](client, c.Name, &tidemark.TopicOptions{Acks: tidemark.AcksLeader}).Send(ctx, c.Data, options)
	default:
		_, err = topic(c.Name).Send(ctx, c.Data, options)
	}
	return err
}

// produce returns when the records are buffered, so that commands keep their order.
func (c command) produce() {
	if producers[c.Name] == nil {
		producers[c.Name] = topic(c.Name).NewProducer(nil)
	}
	var deliveries []*tidemark.Delivery
	for _, record := range c.Records {
		delivery, err := producers[c.Name].Send(ctx, record.Data, &tidemark.SendOptions{Key: record.Key})
		if err != nil {
			c.respond(nil, err)
			return
		}
		deliveries = append(deliveries, delivery)
	}
	go func() {
		failures := []object{}
		for _, delivery := range deliveries {
			if _, err := delivery.Wait(ctx); err != nil {
				failures = append(failures, describe(err))
			}
		}
		c.respond(failures, nil)
	}()
}

func read[T any](c command) error {
	for record, err := range tidemark.NewTopic[T](client, c.Name, nil).Read(ctx, &tidemark.ReadOptions{Follow: c.Follow}) {
		if err != nil {
			return err
		}
		emit(object{"id": c.ID, "item": itemOf(record)})
	}
	return nil
}

func (c command) process(_ context.Context, record *tidemark.Record[any]) error {
	_, err := c.ask(itemOf(record))
	return err
}

func (c command) transform(_ context.Context, record *tidemark.Record[any], tx *tidemark.Transaction) error {
	outputs, err := c.ask(itemOf(record))
	if err != nil {
		return err
	}
	for _, each := range outputs.([]any) {
		output := each.(object)
		key, _ := output["key"].(string)
		if err := topic(output["topic"].(string)).SendIn(tx, output["data"], &tidemark.SendOptions{Key: key}); err != nil {
			return err
		}
	}
	return nil
}

func (c command) capitalize(_ context.Context, record *tidemark.Record[any], tx *tidemark.Transaction) error {
	return topic(c.Target).SendIn(tx, strings.ToUpper(record.Data.(string)), &tidemark.SendOptions{Key: record.Key})
}

func (c command) work(_ context.Context, job *tidemark.Job[any]) (any, error) {
	return c.ask(object{"data": job.Data, "key": job.Key, "attempt": job.Attempt, "partition": 0})
}

func (c command) run() (result any, err error) {
	backoff := time.Duration(max(c.BackoffMs, 1)) * time.Millisecond
	retries := &tidemark.ProcessOptions{Attempts: 2, Backoff: backoff, DeadLetterTopic: c.DeadLetterTopic}
	queue := tidemark.NewQueue[any](client, c.Name, nil)
	switch c.Operation {
	case "send":
		err = c.send()
	case "read":
		if c.Raw {
			return nil, read[[]byte](c)
		}
		err = read[any](c)
	case "process":
		err = topic(c.Name).Process(ctx, c.Group, c.process, retries)
	case "transform":
		err = topic(c.Name).Transform(ctx, c.Group, c.transform, retries)
	case "capitalize":
		err = topic(c.Name).Transform(ctx, c.Group, c.capitalize, nil)
	case "add":
		var added tidemark.AddResult
		added, err = queue.Add(ctx, c.Data, &tidemark.AddOptions{ID: c.Job})
		result = added.ID
	case "wait":
		err = queue.Wait(ctx, c.Job, &result)
	case "work":
		err = queue.Process(ctx, c.work, &tidemark.WorkerOptions{Concurrency: c.Concurrency})
	case "close":
		err = client.Close()
	}
	return result, err
}

func (c command) respond(result any, err error) {
	if err != nil {
		emit(object{"id": c.ID, "error": describe(err)})
	} else {
		emit(object{"id": c.ID, "result": result})
	}
}

func main() {
	var settings struct {
		tidemark.ClientOptions
		Brokers       string
		SendTimeoutMs int
	}
	must(json.Unmarshal([]byte(os.Args[1]), &settings))
	settings.SendTimeout = time.Duration(settings.SendTimeoutMs) * time.Millisecond
	var err error
	client, err = tidemark.Connect(settings.Brokers, &settings.ClientOptions)
	must(err)
	for input := json.NewDecoder(os.Stdin); input.More(); {
		var c command
		must(input.Decode(&c))
		if answered, isReply := replies.LoadAndDelete(c.Call); isReply {
			answered.(chan command) <- c
		} else if c.Operation == "produce" {
			c.produce()
		} else {
			go func() { c.respond(c.run()) }()
		}
	}
}
