package tidemark

import (
	"cmp"
	"context"
	"fmt"
	"time"

	pb "tidemark/v1"
)

// ProducerOptions configures [Topic.NewProducer].
type ProducerOptions struct {
	// BufferBytes limits the unconfirmed records. One record can exceed it. The default is 8 MiB.
	BufferBytes int
}

// Producer sends batches in the background. With [AcksAll], it stores each record once, and in the order of
// the calls of Send. If a broker refuses a record, the producer continues with the others.
type Producer[T any] struct {
	topic   *Topic[T]
	buffer  *producerBuffer
	abort   context.CancelFunc
	stopped chan struct{}
}

// Delivery is the future outcome of one record of a producer.
type Delivery struct {
	record   *pb.NewRecord
	watching observers
	done     <-chan struct{}
	receipt  Receipt
	err      error
}

// Wait returns when the record is stored or has failed. The end of ctx does not withdraw the record.
func (d *Delivery) Wait(ctx context.Context) (Receipt, error) {
	if err := awaitClosed(ctx, d.done); err != nil {
		return Receipt{}, err
	}
	return d.receipt, d.err
}

// DeliveryError reports the failed records of a producer. [Delivery.Wait] tells which ones they are.
type DeliveryError struct {
	// Count is the number of failed records.
	Count int
	// First is the error of the first one.
	First error
}

// Error returns the count and the first error.
func (e *DeliveryError) Error() string {
	return fmt.Sprintf("%d of the producer's records failed, the first with %v", e.Count, e.First)
}

// Unwrap returns First.
func (e *DeliveryError) Unwrap() error { return e.First }

// NewProducer starts a producer, which the caller must close. It has a connection of its own, so keep it for
// many records.
func (t *Topic[T]) NewProducer(options *ProducerOptions) *Producer[T] {
	client := t.client
	buffer := newProducerBuffer(cmp.Or(max(orZero(options).BufferBytes, 0), 8<<20))
	ctx, abort := context.WithCancel(context.Background())
	p := &Producer[T]{t, buffer, abort, make(chan struct{})}
	sender := &producerSender{
		client: client, topic: t.declaration, acks: t.acks, buffer: buffer,
		retrier: retrier{client: client, operation: "produce " + t.name},
	}
	go func() {
		defer close(p.stopped)
		sender.run(ctx)
	}()
	open, leave := client.producers.enter(ctx)
	if open.Err() != nil {
		buffer.close()
	}
	context.AfterFunc(open, func() {
		defer leave()
		defer abort()
		// The sender logs the failures, and they stay in the buffer for a later call of Close.
		buffer.close()
		timeout := time.AfterFunc(client.options.ShutdownTimeout, abort)
		defer timeout.Stop()
		<-p.stopped
	})
	return p
}

// Send adds a record to the buffer, and waits only while that is full. After an error, the record is not
// sent. The caller may ignore the Delivery, because Flush and Close report failures too. A record fails if
// it is not confirmed within SendTimeout.
func (p *Producer[T]) Send(ctx context.Context, data T, options *SendOptions) (*Delivery, error) {
	o := orZero(options)
	record, watching, err := p.topic.prepare(ctx, data, o)
	if err != nil {
		return nil, err
	}
	delivery := &Delivery{record: record, watching: watching}
	if err := p.buffer.add(ctx, delivery, o.partition()); err != nil {
		watching.report(err)
		return nil, err
	}
	return delivery, nil
}

// Flush waits for the records that were sent before it. It returns a [DeliveryError] if records have failed
// since the previous call, so goroutines that share a producer should use [Delivery.Wait] instead.
func (p *Producer[T]) Flush(ctx context.Context) error {
	for _, done := range p.buffer.unfinished() {
		if err := awaitClosed(ctx, done); err != nil {
			return err
		}
	}
	return p.buffer.takeFailures()
}

// Close flushes and stops the producer. If ctx ends first, the remaining records fail with [ErrClosed], and
// may or may not be stored. So do not pass the context whose end has caused the shutdown.
func (p *Producer[T]) Close(ctx context.Context) error {
	defer p.abort()
	defer context.AfterFunc(ctx, p.abort)()
	p.buffer.close()
	<-p.stopped
	return p.buffer.takeFailures()
}

// awaitClosed prefers the channel if ctx has ended too.
func awaitClosed(ctx context.Context, done <-chan struct{}) error {
	select {
	case <-done:
	case <-ctx.Done():
	}
	select {
	case <-done:
		return nil
	default:
		return ctx.Err()
	}
}
