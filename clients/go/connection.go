package tidemark

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/types/known/emptypb"
)

const watchInterval = 250 * time.Millisecond

// A connection leads to one broker or proxy. It counts the bytes that arrive, which distinguishes a large
// message on a slow link from a dead host.
type connection struct {
	*grpc.ClientConn
	brokers       *brokers
	calls         int // brokers.mu guards it.
	receivedBytes atomic.Int64
	probing       atomic.Bool
	tlsError      atomic.Pointer[Error]
	sockets       context.Context // Its end closes them.
	closeSockets  context.CancelFunc
}

// close limits the wait for the last frames, which gRPC would try to write to a dead host for 5 s.
func (c *connection) close() {
	defer time.AfterFunc(50*time.Millisecond, c.closeSockets).Stop()
	_ = c.ClientConn.Close() // It fails only if it is closed already.
}

// probe makes a live broker send something. gRPC's own pings are at least 10 s apart.
func (c *connection) probe() {
	if c.probing.Swap(true) {
		return
	}
	go func() {
		defer c.probing.Store(false)
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		// An error is a sign of life, too.
		_ = c.Invoke(ctx, "/grpc.health.v1.Health/Check", &emptypb.Empty{}, &emptypb.Empty{})
	}()
}

// rejection returns the error of a TLS handshake that shows a mistake in the client's options, or nil.
func (c *connection) rejection() *Error {
	if c.brokers.verified.Load() {
		return nil
	}
	return c.tlsError.Load()
}

// explain converts the error of a call with the context ctx.
func (c *connection) explain(ctx context.Context, err error, trailer metadata.MD) error {
	switch {
	case err == nil:
		return nil
	case err == io.EOF:
		return errStreamEnded
	case ctx.Err() != nil:
		return context.Cause(ctx)
	}
	if rejection := c.rejection(); rejection != nil {
		return rejection
	}
	failure := statusError(err, trailer)
	if strings.Contains(failure.Message, "server preface") {
		failure.Message += "; if this lasts, check whether the listener needs TLS or a client certificate"
	}
	return failure
}

// watch cancels a call when isAlive has returned false for the time of patience. It counts its own turns
// instead of reading the clock, so that a pause of this process is not blamed on the broker.
func watch(patience time.Duration, cancel context.CancelCauseFunc, isAlive func() bool) (stop func()) {
	var (
		mu      sync.Mutex
		timer   *time.Timer
		silence time.Duration
		stopped bool
	)
	mu.Lock()
	defer mu.Unlock()
	timer = time.AfterFunc(watchInterval, func() {
		mu.Lock()
		defer mu.Unlock()
		if stopped {
			return
		}
		if silence += watchInterval; isAlive() {
			silence = 0
		}
		if silence < patience {
			timer.Reset(watchInterval)
		} else {
			cancel(unavailable("the broker has not responded for %v", silence))
		}
	})
	return func() {
		mu.Lock()
		defer mu.Unlock()
		stopped = true
		timer.Stop()
	}
}

// watchedCredentials gives a connection access to its socket. A dialer could do that too, but would turn off
// gRPC's support for HTTPS_PROXY.
type watchedCredentials struct {
	credentials.TransportCredentials
	conn *connection
}

func (w watchedCredentials) Clone() credentials.TransportCredentials {
	return watchedCredentials{w.TransportCredentials.Clone(), w.conn}
}

func (w watchedCredentials) ClientHandshake(ctx context.Context, name string, raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	context.AfterFunc(w.conn.sockets, func() { raw.Close() })
	socket, info, err := w.TransportCredentials.ClientHandshake(ctx, name, countedSocket{raw, &w.conn.receivedBytes})
	switch {
	case err == nil:
		w.conn.brokers.verified.Store(true)
	case errors.As(err, new(*tls.CertificateVerificationError)):
		w.conn.tlsError.Store(newError(codes.Unauthenticated, networkException, "%s: %w; check CAFile and the address", name, err))
	case errors.As(err, new(tls.RecordHeaderError)):
		w.conn.tlsError.Store(newError(codes.Unauthenticated, networkException, "%s: %w; use a listener with TLS", name, err))
	}
	return socket, info, err
}

type countedSocket struct {
	net.Conn
	receivedBytes *atomic.Int64
}

func (s countedSocket) Read(buffer []byte) (int, error) {
	count, err := s.Conn.Read(buffer)
	s.receivedBytes.Add(int64(count))
	return count, err
}
