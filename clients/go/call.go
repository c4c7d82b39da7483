// Calls with a single response run on the shared connections.

package tidemark

import (
	"context"
	"fmt"
	"path"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"google.golang.org/protobuf/proto"
)

const (
	// A call moves to another broker when its connection has been silent for this long, despite probes.
	callPatience = 2 * time.Second
	// A proxy answers probes although the broker of a call is frozen, so each attempt also has a deadline.
	// It is short if repeating the call is cheap and harmless, and doubles up to the long one.
	shortAttempt, longAttempt = 3 * time.Second, 30 * time.Second
	// A large request gets more time, for a link of 100 KB/s.
	uploadTimePerByte = 10 * time.Microsecond
)

var (
	errSendTimeout    = newError(codes.DeadlineExceeded, "REQUEST_TIMED_OUT", "SendTimeout has passed; a write may or may not be stored: %w", context.DeadlineExceeded)
	errAttemptTimeout = unavailable("the broker has not responded in time")
)

// A call describes a request with a single response.
type call struct {
	method            string
	request, response proto.Message
	firstAttempt      time.Duration
	options           []grpc.CallOption
	// check returns the error within a response. It can be nil.
	check func() error
	// atMostOnce forbids the retry of an attempt that may have had an effect.
	atMostOnce bool
	// prepare can change the request before each attempt, and can be nil.
	prepare func()
	// retrying gets each failure that is followed by another attempt, and can be nil. mayHaveEffect means that
	// the outcome of the attempt is unknown.
	retrying func(failure error, mayHaveEffect bool)
	// since names the first version of the brokers that has the method. It is empty for 0.1.0.
	since string
}

func (c *Client) withSendTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeoutCause(ctx, c.options.SendTimeout, errSendTimeout)
}

// invokeWithTimeout is invoke for an operation that consists of one call.
func (c *Client) invokeWithTimeout(ctx context.Context, call call) error {
	ctx, cancel := c.withSendTimeout(ctx)
	defer cancel()
	return c.invoke(ctx, call)
}

// invoke repeats a call until it succeeds, its error is final, or ctx ends.
func (c *Client) invoke(ctx context.Context, call call) error {
	ctx, leave := c.calls.enter(ctx)
	defer leave()
	retrier := retrier{client: c, operation: call.method}
	for timeout := call.firstAttempt; sleep(ctx, retrier.delay); timeout = min(2*timeout, longAttempt) {
		if call.prepare != nil {
			call.prepare()
		}
		upload := time.Duration(proto.Size(call.request)) * uploadTimePerByte
		patience := callPatience + retrier.extraPatience()
		// Only a retry waits for a slow upload, so that a frozen broker delays a large call no longer than others.
		// The watch rounds up to its interval, which a small request must not add.
		if retrier.failures > 0 {
			patience += upload.Truncate(watchInterval)
		}
		var receiver peer.Peer
		err := c.attempt(ctx, timeout+upload, patience, func(ctx context.Context, conn *connection) error {
			var trailer metadata.MD
			options := append([]grpc.CallOption{grpc.Trailer(&trailer), grpc.Peer(&receiver)}, call.options...)
			err := conn.Invoke(ctx, call.method, call.request, call.response, options...)
			return conn.explain(ctx, err, trailer)
		})
		if err == nil && call.check != nil {
			err = call.check()
		}
		if err != nil && ctx.Err() != nil {
			break
		}
		mayHaveEffect := receiver.Addr != nil && isOutage(err)
		switch {
		case call.since != "" && isUnknownMethod(err):
			return newError(codes.FailedPrecondition, "UNSUPPORTED_VERSION", "the broker does not know %s; upgrade it to version %s", path.Base(call.method), call.since)
		case call.atMostOnce && mayHaveEffect:
			return fmt.Errorf("%w (the call may have taken effect, so it was not repeated)", err)
		case err == nil || !retrier.retries(err):
			return err
		case call.retrying != nil:
			call.retrying(err, mayHaveEffect)
		}
	}
	return retrier.interrupted(ctx)
}

// attempt runs one call on a shared connection, and cancels it if that connection is dead.
func (c *Client) attempt(ctx context.Context, timeout, patience time.Duration, run func(context.Context, *connection) error) error {
	ctx, err := c.login.attach(ctx)
	if err != nil {
		return err
	}
	conn, err := c.brokers.acquire()
	if err != nil {
		return err
	}
	caller := ctx
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	ctx, stopTimeout := context.WithTimeoutCause(ctx, timeout, errAttemptTimeout)
	defer stopTimeout()
	began := conn.beginSilence()
	seen := began.receivedBytes
	stop := watch(patience, cancel, func() bool {
		before := seen
		if seen = conn.receivedBytes.Load(); seen == before {
			conn.probe()
		}
		return seen > before
	})
	err = run(ctx, conn)
	stop()
	outcome := err
	if err != nil && caller.Err() != nil {
		if outcome = nil; conn.isSilent(began) {
			c.brokers.doubt(conn, began)
		}
	}
	c.brokers.release(conn, outcome)
	return err
}
