package tidemark

import (
	"bytes"
	"context"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	pb "tidemark/v1"
)

const (
	routingKeyHeader = "routing-key"
	expirationHeader = "tidemark.expire.at"
	requesterHeader  = "tidemark.requester.id"
)

// Record is a stored record.
type Record[T any] struct {
	// Data is the decoded value. It is zero for a record without a value.
	Data T
	// Value holds the stored bytes. It is nil for a record without a value (a tombstone). A handler must not
	// change these bytes, also as Data of the type []byte, because its next attempt and the dead letter use them.
	Value []byte
	// IsTombstone means that the record has no value. JSON's null is a value, although it also leaves Data zero.
	IsTombstone bool
	// Key is empty for a record without a key.
	Key string
	// Headers leaves out Tidemark's own headers, whose keys begin with "tidemark.".
	Headers   Headers
	Topic     string
	Partition int
	Offset    int64
	Timestamp time.Time
	// Attempt counts the group's attempts to process the record, from 1. It is 0 in [Topic.Read].
	Attempt int

	storedHeaders []*pb.Header
}

// AllHeaders returns the stored headers, including Tidemark's own.
func (r *Record[T]) AllHeaders() (headers Headers) {
	for _, header := range r.storedHeaders {
		headers = append(headers, Header{header.Key, header.Value})
	}
	return headers
}

// Header is a header of a record or job. A nil Value is null, which differs from an empty one.
type Header struct {
	Key   string
	Value []byte
}

// Headers is a list in which several headers can have the same key.
type Headers []Header

// Get returns the value of the last header with the key, or the empty string.
func (h Headers) Get(key string) string {
	for _, header := range slices.Backward(h) {
		if header.Key == key {
			return string(header.Value)
		}
	}
	return ""
}

// Set replaces all headers with the key by one with the value. It does not change other copies of the list.
func (h *Headers) Set(key, value string) {
	others := slices.DeleteFunc(slices.Clone(*h), func(header Header) bool { return header.Key == key })
	*h = append(others, Header{key, []byte(value)})
}

// toProto leaves out Tidemark's headers for jobs, because the list may come from another record or job. That
// job's ID would make the new record a duplicate.
func (h Headers) toProto(routingKey string) (headers []*pb.Header, _ error) {
	isRequest := h.Get(requesterHeader) != ""
	for _, header := range h {
		switch key := header.Key; {
		case !utf8.ValidString(key):
			return nil, invalid("the header key %q is not valid UTF-8; put binary data into the value", key)
		case strings.HasPrefix(key, "tidemark.job."),
			isRequest && (key == requesterHeader || key == expirationHeader),
			routingKey != "" && key == routingKeyHeader:
		default:
			headers = append(headers, &pb.Header{Key: key, Value: bytes.Clone(header.Value)})
		}
	}
	if routingKey != "" {
		headers = append(headers, &pb.Header{Key: routingKeyHeader, Value: []byte(routingKey)})
	}
	return headers, nil
}

// headersOf leaves out Tidemark's own headers, so that a forwarded record does not inherit an ID or a delay.
func headersOf(received []*pb.Header) (headers Headers) {
	for _, header := range received {
		if !strings.HasPrefix(header.Key, "tidemark.") {
			headers = append(headers, Header{header.Key, header.Value})
		}
	}
	return headers
}

// SendOptions describes one record.
type SendOptions struct {
	// Key decides the partition. Records with the same key are processed in order.
	Key     string
	Headers Headers
	// RoutingKey is what the bindings of queues and groups match, such as "orders.eu.created".
	RoutingKey string
	// Partition overrides the choice by key.
	Partition *int
	// Delay or At postpones the delivery, by up to 366 days.
	Delay time.Duration
	At    time.Time
	// Timestamp replaces the broker's time in the record.
	Timestamp time.Time
	// Tombstone stores the record without a value, which deletes its key from a compacted topic. The data
	// is ignored. Otherwise, nil is stored as JSON's null, except that a nil []byte is a tombstone too.
	Tombstone bool
	// ID is only for [Topic.Send], and has up to 256 bytes. The record is dropped if one with the same key and
	// ID was stored within the topic's record.id.window.ms (2 minutes). The default is a random ID.
	ID string
}

// Receipt tells where a record was stored.
type Receipt struct {
	Partition int
	// Offset is -1 with [AcksNone], and for most duplicates.
	Offset int64
	// Duplicate means that an earlier call or attempt had stored the record. That is a success.
	Duplicate bool
}

func receiptOf(receipt *pb.RecordReceipt) Receipt {
	return Receipt{int(receipt.Partition), receipt.Offset, receipt.Duplicate}
}

func (o SendOptions) partition() *int32 {
	if o.Partition == nil {
		return nil
	}
	partition := clamp32(*o.Partition)
	return &partition
}

// prepare passes a record through the middleware, and converts it. Unless it fails, the caller must report the
// record's outcome to the observers.
func (t *Topic[T]) prepare(ctx context.Context, data T, o SendOptions) (record *pb.NewRecord, watching observers, err error) {
	if o.Headers, watching, err = t.client.beforeSend(ctx, Outgoing{Destination: t.name, Key: o.Key, Headers: o.Headers}); err == nil {
		record, err = t.newRecord(data, o)
	}
	return record, watching.unless(err), err
}

func (t *Topic[T]) newRecord(data T, o SendOptions) (record *pb.NewRecord, err error) {
	if o.ID != "" {
		return nil, invalid("ID is only for Topic.Send; producers and transactions store each record once without it")
	}
	record = &pb.NewRecord{}
	if record.Headers, err = o.Headers.toProto(o.RoutingKey); err != nil {
		return nil, err
	}
	if o.Key != "" {
		record.Key = []byte(o.Key)
	}
	if !o.Timestamp.IsZero() {
		timestampMs := o.Timestamp.UnixMilli()
		record.TimestampMs = &timestampMs
	}
	switch {
	case o.Delay != 0 && !o.At.IsZero():
		return nil, invalid("both Delay and At are set; set only one")
	case o.Delay > 0:
		record.Schedule = &pb.NewRecord_DelayMs{DelayMs: o.Delay.Milliseconds()}
	case !o.At.IsZero():
		record.Schedule = &pb.NewRecord_DeliverAtMs{DeliverAtMs: o.At.UnixMilli()}
	}
	if !o.Tombstone {
		record.Value, err = t.Encode(data)
	}
	return record, err
}

// recordOf returns the record even if its value cannot be decoded.
func (t *Topic[T]) recordOf(received *pb.ReceivedRecord, attempt int) (*Record[T], error) {
	record := &Record[T]{
		Value: received.Value, Key: string(received.Key), Headers: headersOf(received.Headers),
		Topic: t.name, Partition: int(received.Partition), Offset: received.Offset,
		Timestamp: time.UnixMilli(received.TimestampMs), Attempt: attempt,
		IsTombstone: received.Value == nil, storedHeaders: received.Headers,
	}
	return record, decode(t.codec, received.Value, &record.Data)
}
