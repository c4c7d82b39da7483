package tidemark

import (
	"context"
	"errors"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"

	pb "tidemark/v1"
)

const (
	heartbeatInterval = time.Second
	streamPatience    = 3 * heartbeatInterval
	// The work of a frozen process goes to others after this time.
	clientTimeout = 15 * time.Second
	// More bytes than this within a watchInterval are a part of a message, and not the pings of a proxy.
	minDownloadBytes = 512
	// A producer, consumer or worker that stops waits this long for the broker to confirm its last results.
	leaveTimeout = 10 * time.Second
)

// errStreamEnded stands for the status OK. A proxy can cause it at any time, so it is retriable.
var errStreamEnded error = unavailable("the stream has ended early")

func liveness(timeout time.Duration) *pb.Liveness {
	return &pb.Liveness{HeartbeatIntervalMs: milliseconds(heartbeatInterval), ClientTimeoutMs: milliseconds(timeout)}
}

// A stream is one attempt of a streaming call, on a connection of its own. It waits for its backoff, connects
// and exchanges heartbeats in the background, so its owner never waits for the network.
type stream[Request, Response any] struct {
	// responses is closed when the stream has ended. Then err holds the reason, which is never nil.
	responses chan *Response
	err       error

	hasResponded bool // Only the goroutine of run uses it.

	heartbeat *Request
	cancel    context.CancelCauseFunc
	queued    wakeup
	mu        sync.Mutex
	requests  []*Request // The windows of the protocols limit it. A nil entry closes the sending side.
}

// openStream starts the retrier's next attempt. The heartbeat is nil for a call with a single request. The
// owner must read all responses, or call abort.
func openStream[Response, Request any](ctx context.Context, r *retrier, method string, first, heartbeat *Request) *stream[Request, Response] {
	s := &stream[Request, Response]{responses: make(chan *Response, 1), heartbeat: heartbeat, queued: newWakeup()}
	client, delay, patience := r.client, r.delay, r.extraPatience()
	ctx, leave := client.calls.enter(ctx)
	ctx, s.cancel = context.WithCancelCause(ctx)
	s.send(first)
	go func() {
		defer leave()
		defer close(s.responses)
		if sleep(ctx, delay) {
			s.err = s.run(ctx, client, method, patience)
		} else {
			s.err = context.Cause(ctx)
		}
	}()
	return s
}

// incoming returns the responses. Without a stream, it returns a channel that is never ready.
func (s *stream[Request, Response]) incoming() <-chan *Response {
	if s == nil {
		return nil
	}
	return s.responses
}

// send queues a request, which must not change afterwards.
func (s *stream[Request, Response]) send(request *Request) {
	s.mu.Lock()
	s.requests = append(s.requests, request)
	s.mu.Unlock()
	s.queued.notify()
}

func (s *stream[Request, Response]) closeSend() { s.send(nil) }

// isBackedUp reports whether requests are waiting for the network.
func (s *stream[Request, Response]) isBackedUp() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.requests) > 0
}

// abort cancels the call, and waits for its goroutines.
func (s *stream[Request, Response]) abort() {
	s.cancel(nil)
	for range s.responses {
	}
}

func (s *stream[Request, Response]) run(ctx context.Context, client *Client, method string, extraPatience time.Duration) (err error) {
	ctx, err = client.login.attach(ctx)
	if err != nil {
		return err
	}
	conn, err := client.brokers.open()
	if err != nil {
		return err
	}
	defer func() {
		switch {
		case errors.Is(err, errSilence):
			client.brokers.noteSilence(conn)
		case !s.hasResponded && conn.host.Load() != nil && !isOutage(err):
			client.checkHostAndClose(conn)
			return
		}
		conn.close()
	}()
	stop := watch(callPatience+extraPatience, s.cancel, func() bool { return false })
	call, err := conn.NewStream(ctx, &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, method)
	stop()
	if err != nil {
		return conn.explain(ctx, err, nil)
	}
	written := make(chan struct{})
	go func() {
		defer close(written)
		// After io.EOF, the reader gets the status.
		if err := s.write(ctx, call); err != nil && err != io.EOF {
			s.cancel(statusError(err, nil))
		}
	}()
	s.cancel(s.read(ctx, conn, call))
	<-written
	return context.Cause(ctx)
}

// checkHostAndClose takes over the connection of a stream that has ended before its first response. Otherwise,
// owners with less patience than the library would keep returning to a dead host.
func (c *Client) checkHostAndClose(conn *connection) {
	ctx, leave := c.calls.enter(context.Background())
	go func() {
		defer leave()
		defer conn.close()
		if conn.ignoresHealthCheck(ctx) {
			c.brokers.noteSilence(conn)
		}
	}()
}

func (s *stream[Request, Response]) read(ctx context.Context, conn *connection, call grpc.ClientStream) error {
	var hasReceived, waitsForOwner atomic.Bool
	seen := conn.receivedBytes.Load()
	defer watch(streamPatience, s.cancel, func() bool {
		before := seen
		seen = conn.receivedBytes.Load()
		return hasReceived.Swap(false) || waitsForOwner.Load() || seen-before > minDownloadBytes
	})()
	for {
		response := new(Response)
		if err := call.RecvMsg(response); err != nil {
			return conn.explain(ctx, err, call.Trailer())
		}
		s.hasResponded = true
		hasReceived.Store(true)
		waitsForOwner.Store(true)
		select {
		case s.responses <- response:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
		waitsForOwner.Store(false)
	}
}

func (s *stream[Request, Response]) write(ctx context.Context, call grpc.ClientStream) error {
	idle := time.NewTimer(heartbeatInterval)
	defer idle.Stop()
	for {
		s.mu.Lock()
		requests := s.requests
		s.requests = nil
		s.mu.Unlock()
		for _, request := range requests {
			if request == nil {
				return call.CloseSend()
			}
			if err := call.SendMsg(request); err != nil {
				return err
			}
		}
		if s.heartbeat == nil {
			return call.CloseSend()
		}
		idle.Reset(heartbeatInterval)
		select {
		case <-s.queued:
		case <-idle.C:
			s.send(s.heartbeat)
		case <-ctx.Done():
			return nil
		}
	}
}
