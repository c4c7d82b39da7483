// These tests run against a real broker, from the build of this repository. The flag -short skips them.

package tidemark

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	pb "tidemark/v1"
)

// StartNode is [tidemarktest.StartNode], which this package cannot import. An external test sets it.
var StartNode func(testing.TB) string

func startBroker(t *testing.T) (address string) {
	const cli = "../../packages/cli/dist/main.js"
	if _, err := os.Stat(cli); err != nil || testing.Short() {
		t.Skip("it needs `make build`, and no -short")
	}
	t.Setenv("TIDEMARK_COMMAND", "node "+cli)
	return StartNode(t)
}

func TestWithABroker(t *testing.T) {
	address := startBroker(t)
	for name, story := range map[string]func(*testing.T, context.Context, *Client){
		"many records": manyRecords, "bad records": badRecords, "rebalance": rebalance, "stub stream": stubStream,
		"invalid output topic": invalidOutputTopic, "fewer partitions": fewerPartitions,
	} {
		t.Run(name, func(t *testing.T) {
			client, err := Connect(address, &ClientOptions{Logger: slog.New(slog.NewTextHandler(t.Output(), nil))})
			is(t, err, nil)
			defer client.Close()
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			story(t, ctx, client)
		})
	}
}

func readAll[T any](t *testing.T, ctx context.Context, topic *Topic[T], options *ReadOptions) (all []T) {
	t.Helper()
	is(t, topic.Create(ctx), nil)
	for record, err := range topic.Read(ctx, options) {
		is(t, err, nil)
		all = append(all, record.Data)
	}
	return all
}

// numbers returns a topic with the numbers below count, in four partitions.
func numbers(t *testing.T, ctx context.Context, client *Client, count int) *Topic[int] {
	topic := NewTopic[int](client, rand.Text(), &TopicOptions{Partitions: 4})
	producer := topic.NewProducer(nil)
	for number := range count {
		producer.Send(ctx, number, &SendOptions{Key: string(rune(number))})
	}
	is(t, producer.Close(ctx), nil)
	return topic
}

func fewerPartitions(t *testing.T, ctx context.Context, client *Client) {
	name := numbers(t, ctx, client, 1).Name()
	var logged strings.Builder
	client.log = slog.New(slog.NewTextHandler(&logged, nil))
	is(t, NewTopic[int](client, name, &TopicOptions{Partitions: 9}).Create(ctx), nil)
	equal(t, strings.Contains(logged.String(), "partitions=4 wanted=9"), true)
}

func manyRecords(t *testing.T, ctx context.Context, client *Client) {
	const count = 5000
	for _, acks := range []Acks{AcksAll, AcksNone} {
		topic := NewTopic[[]byte](client, rand.Text(), &TopicOptions{Partitions: 1, Acks: acks})
		producer := topic.NewProducer(&ProducerOptions{BufferBytes: 1 << 20})
		var buffer []byte
		for number := range count {
			buffer = fmt.Appendf(buffer[:0], "%700d", number)
			producer.Send(ctx, buffer, nil)
		}
		is(t, producer.Close(ctx), nil)
		for number, value := range readAll(t, ctx, topic, &ReadOptions{Follow: true, Limit: count}) {
			equal(t, string(value), fmt.Sprintf("%700d", number))
		}
	}
}

func badRecords(t *testing.T, ctx context.Context, client *Client) {
	for _, acks := range []Acks{AcksAll, AcksLeader} {
		topic := NewTopic[[]byte](client, rand.Text(), &TopicOptions{Partitions: 1, Acks: acks})
		producer := topic.NewProducer(nil)
		producer.Send(ctx, []byte("a"), nil)
		producer.Send(ctx, make([]byte, 2<<20), nil)
		producer.Send(ctx, []byte("b"), nil)
		producer.Send(ctx, nil, &SendOptions{Delay: 400 * 24 * time.Hour})
		producer.Send(ctx, []byte{}, nil)
		producer.Send(ctx, make([]byte, 101<<20), nil)
		producer.Send(ctx, nil, nil)
		var failed *DeliveryError
		equal(t, errors.As(producer.Close(ctx), &failed), true)
		equal(t, failed.Count, 3)
		equal(t, readAll(t, ctx, topic, nil), [][]byte{[]byte("a"), []byte("b"), {}, nil})
		equal(t, detailsOf(errorOf(topic.Send(ctx, make([]byte, 2<<20), nil))).Name, "MESSAGE_TOO_LARGE")
	}
}

// The first member slows down while it holds thousands of records. The second one must not wait for those.
func rebalance(t *testing.T, ctx context.Context, client *Client) {
	const count = 20_000
	topic := numbers(t, ctx, client, count)
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	var seen sync.Map
	var total atomic.Int32
	note := func(record *Record[int]) {
		if _, isRepeated := seen.LoadOrStore(record.Data, true); isRepeated {
			t.Errorf("%d was processed twice", record.Data)
		}
		if total.Add(1) == count {
			stop()
		}
	}
	fast, slowDown := context.WithCancel(ctx)
	alone, takeOver := context.WithCancel(ctx)
	first := background(func() error {
		return topic.Process(ctx, "g", func(_ context.Context, record *Record[int]) error {
			if note(record); total.Load() > count/4 {
				slowDown()
				sleep(alone, 100*time.Millisecond)
			}
			return nil
		}, nil)
	})
	<-fast.Done()
	began := time.Now()
	context.AfterFunc(alone, func() { t.Log("the rebalance took", time.Since(began)) })
	is(t, topic.Process(ctx, "g", func(_ context.Context, record *Record[int]) error {
		takeOver()
		note(record)
		return nil
	}, nil), nil)
	is(t, next(t, first), nil)
	equal(t, total.Load(), count)
}

func stubStream(t *testing.T, ctx context.Context, client *Client) {
	request := &pb.ReadRecordsRequest{Topic: numbers(t, ctx, client, 1).Name(), Follow: true}
	stream, err := client.RecordService().ReadRecords(ctx, request)
	is(t, err, nil)
	is(t, errorOf(stream.Recv()), nil)
}

func invalidOutputTopic(t *testing.T, ctx context.Context, client *Client) {
	target := NewTopic[int](client, "replicated", &TopicOptions{ReplicationFactor: 3})
	err := numbers(t, ctx, client, 1).Transform(ctx, "blameless", func(_ context.Context, _ *Record[int], tx *Transaction) error {
		return target.SendIn(tx, 1, nil)
	}, nil)
	equal(t, detailsOf(err).Name, "INVALID_REPLICATION_FACTOR")
}
