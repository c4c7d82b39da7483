package tidemark

import (
	"context"
	"slices"
)

// Middleware observes or changes what a client sends and handles; see [ClientOptions]. Either function can be nil.
type Middleware struct {
	// Send is called for each record and job of the application, also in producers, transactions and flows, with
	// the context of the caller. It can change the headers, or refuse the write with an error.
	//
	// Unless done is nil, the library calls it once, with nil when the write is stored or else with the error. For
	// a producer or a transaction, that happens later and on a goroutine of the library, so done must not block.
	Send func(ctx context.Context, message *Outgoing) (done func(error), err error)
	// Handle wraps each call of a handler, including the decoding of its data. It calls next on the same
	// goroutine, and can pass it a derived context. Its error counts as that of the handler. A panic of the
	// handler arrives as the error of next.
	Handle func(ctx context.Context, call *Incoming, next func(context.Context) error) error
}

// Outgoing is a record or job that is about to be sent. Only a change of Headers has an effect.
type Outgoing struct {
	// Destination is the name of the topic or queue, without the client's namespace.
	Destination string
	IsJob       bool
	Key         string
	// Headers is a copy of the caller's list.
	Headers Headers
}

// Incoming is a call of a handler.
type Incoming struct {
	// Source is the name of the topic or queue, without the client's namespace.
	Source string
	// Group is empty for a job.
	Group string
	IsJob bool
	// Attempt counts from 1.
	Attempt int
	// Messages has one entry, except in [Topic.ProcessBatches].
	Messages []IncomingMessage
}

// IncomingMessage is a record or job that a handler is about to get.
type IncomingMessage struct {
	Key     string
	Headers Headers
	// JobID is empty for a record.
	JobID string
	// Partition and Offset are 0 for a job.
	Partition int
	Offset    int64
}

// observers holds the functions with which middleware waits for the outcome of some writes, the outermost first.
type observers []func(error)

func (o observers) report(outcome error) {
	for _, done := range slices.Backward(o) {
		done(outcome)
	}
}

// unless reports an error, and returns the observers that still wait for an outcome.
func (o observers) unless(err error) observers {
	if err == nil {
		return o
	}
	o.report(err)
	return nil
}

// beforeSend returns the headers to send. It also returns the observers with an error, which they must get.
func (c *Client) beforeSend(ctx context.Context, given Outgoing) (_ Headers, watching observers, _ error) {
	if !c.hasMiddleware() {
		return given.Headers, nil, nil
	}
	message := given // Only this copy needs the heap.
	message.Headers = slices.Clone(given.Headers)
	for _, middleware := range c.options.Middleware {
		if middleware.Send == nil {
			continue
		}
		done, err := middleware.Send(ctx, &message)
		if done != nil {
			watching = append(watching, done)
		}
		if err != nil {
			return nil, watching, err
		}
	}
	return message.Headers, watching, nil
}

// A handlerCall decodes the data, calls the application's handler, and returns what its transaction has collected.
type handlerCall func(context.Context) (transactionContent, error)

func (c *Client) hasMiddleware() bool { return len(c.options.Middleware) > 0 }

// callThroughMiddleware makes a call within the middleware. It moves the call to the heap, so callers use
// [handlerCall.guarded] if the client has none.
func (c *Client) callThroughMiddleware(ctx context.Context, call *Incoming, handle handlerCall) (content transactionContent, err error) {
	next := func(ctx context.Context) (err error) {
		content.watching.report(errDiscarded) // Middleware can repeat the call, and only the last one counts.
		content, err = handle.guarded(ctx)
		return err
	}
	for _, middleware := range slices.Backward(c.options.Middleware) {
		if inner := next; middleware.Handle != nil {
			next = func(ctx context.Context) error { return middleware.Handle(ctx, call, inner) }
		}
	}
	if err = guarded(func() error { return next(ctx) }); err != nil {
		content.watching.report(err)
		return transactionContent{}, err
	}
	return content, nil
}

// guarded turns a panic into an error.
func (handle handlerCall) guarded(ctx context.Context) (content transactionContent, err error) {
	err = guarded(func() (err error) {
		content, err = handle(ctx)
		return err
	})
	return content, err
}
