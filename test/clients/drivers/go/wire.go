// Reads and prints the lines that driver-protocol.ts describes.

package main

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"math"
	"math/big"
	"os"
	"time"

	"tidemark"
)

type object = map[string]any

// A command is also the type of its parts and of replies. Each operation has only some of the fields.
type command struct {
	ID, Call                                             int64
	Operation, Name, Group, Job, Key, Acks, Member       string
	Topic, Queue, Target, DeadLetterTopic                string
	Argument, Expression, TimeZone, Kind, Failure, Later string
	Data                                                 data
	Headers                                              map[string]data
	Records, Outputs, Children                           []command
	Raw, Follow, InBatches, LoadsChildren, Optional      bool
	Concurrency, Attempts, LaterTimes                    int
	BackoffMs, MaxProcessingMs, CancelAfterMs, DelayMs   milliseconds
	DebounceMs, LimitMs                                  milliseconds
}

type milliseconds int

func (m milliseconds) duration() time.Duration { return time.Duration(m) * time.Millisecond }

type tombstone struct{}

// data has the value that an application would pass.
type data struct{ value any }

func (d *data) UnmarshalJSON(text []byte) error {
	err := json.Unmarshal(text, &d.value)
	d.value = convert(d.value, untagged)
	return err
}

// convert replaces the values in a tree of JSON, from the leaves up.
func convert(value any, replace func(any) any) any {
	switch tree := value.(type) {
	case object:
		for key, each := range tree {
			tree[key] = convert(each, replace)
		}
	case []any:
		for at, each := range tree {
			tree[at] = convert(each, replace)
		}
	}
	return replace(value)
}

func untagged(value any) any {
	switch fields, _ := value.(object); {
	case fields["$bytes"] != nil:
		bytes, _ := base64.StdEncoding.DecodeString(fields["$bytes"].(string))
		return bytes
	case fields["$integer"] != nil:
		integer, _ := new(big.Int).SetString(fields["$integer"].(string), 10)
		return integer
	case fields["$nan"] != nil:
		return math.NaN()
	case fields["$tombstone"] != nil:
		return tombstone{}
	}
	return value
}

func tagged(value any) any {
	switch typed := value.(type) {
	case []byte:
		if typed != nil {
			return object{"$bytes": typed}
		}
	case int64, uint64, *big.Int:
		return object{"$integer": fmt.Sprint(typed)}
	}
	return value
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func emit(message object) {
	must(json.NewEncoder(os.Stdout).Encode(message))
}

var kinds = map[string]error{
	"Unavailable": tidemark.ErrUnavailable, "Authentication": tidemark.ErrAuthentication,
	"PermissionDenied": tidemark.ErrPermissionDenied, "InvalidRequest": tidemark.ErrInvalidRequest,
	"NotFound": tidemark.ErrNotFound, "Conflict": tidemark.ErrConflict, "Closed": tidemark.ErrClosed,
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

func (c command) respond(result any, err error) {
	if err != nil {
		emit(object{"id": c.ID, "error": describe(err)})
	} else {
		emit(object{"id": c.ID, "result": result})
	}
}
