package tidemarktest

import (
	"context"
	"iter"
	"net"
	"sync"
	"testing"

	"tidemark"
)

// OfflineClient is a client without a broker. Make the application's topics and queues with its Client.
//
// It remembers every record and job that is written, also by producers, transactions and flows. It delivers none
// of them, and applies no delays, IDs or limits. Calls that need a real broker, such as Wait or Find, fail.
type OfflineClient struct {
	*tidemark.Client
	t          testing.TB
	broker     *stubBroker
	delivering sync.Mutex // The stub has one delivery at a time.
}

// Offline returns a client that is closed when the test ends. The options can be nil, and must not ask for TLS.
func Offline(t testing.TB, options *tidemark.ClientOptions) *OfflineClient {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatalf("tidemarktest: %v", err)
	}
	broker, server := newStubBroker()
	go server.Serve(listener)
	t.Cleanup(server.Stop)
	return &OfflineClient{Client: connect(t, listener.Addr().String(), options), t: t, broker: broker}
}

// Sent returns the records that were written to a topic, in order. The writes of a failed transaction are missing.
func Sent[T any](client *OfflineClient, topic *tidemark.Topic[T]) []*tidemark.Record[T] {
	client.t.Helper()
	return collect(client, topic.Read(context.Background(), nil))
}

// Added returns the jobs that were added to a queue, in order. DueAt is set for a job with a delay.
func Added[T any](client *OfflineClient, queue *tidemark.Queue[T]) []*tidemark.JobInfo[T] {
	client.t.Helper()
	return collect(client, queue.List(context.Background(), tidemark.JobWaiting))
}

func collect[T any](client *OfflineClient, sequence iter.Seq2[T, error]) (all []T) {
	client.t.Helper()
	for element, err := range sequence {
		client.check(err)
		all = append(all, element)
	}
	return all
}

func (c *OfflineClient) check(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatalf("tidemarktest: %v", err)
	}
}
