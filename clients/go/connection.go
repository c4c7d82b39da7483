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
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/emptypb"
)

const watchInterval = 250 * time.Millisecond

// errSilence is the cause within the error of a call or stream whose connection has stopped responding.
var errSilence = errors.New("the broker has not responded")

// A connection leads to one broker or proxy. It counts the bytes that arrive, which distinguishes a large
// message on a slow link from a dead host.
type connection struct {
	*grpc.ClientConn
	brokers       *brokers
	calls         int // brokers.mu guards calls and doubted.
	doubted       *silence
	host          atomic.Pointer[string] // It is the address that has responded, or nil.
	receivedBytes atomic.Int64
	probing       atomic.Bool
	tlsError      atomic.Pointer[Error]
	sockets       context.Context // Its end closes them.
	closeSockets  context.CancelFunc
}

// A silence begins with a call, and lasts for as long as its connection receives no further byte.
type silence struct {
	since         time.Time
	receivedBytes int64
}

func (c *connection) beginSilence() silence { return silence{time.Now(), c.receivedBytes.Load()} }

func (c *connection) isSilent(s silence) bool { return c.receivedBytes.Load() == s.receivedBytes }

// isDead reports whether the connection has left a call and a probe without any response. It needs brokers.mu.
func (c *connection) isDead() bool {
	if c.doubted == nil || !c.isSilent(*c.doubted) {
		return false
	}
	if c.doubted.receivedBytes == 0 {
		return time.Since(c.doubted.since) >= openingPatience
	}
	return time.Since(c.doubted.since) >= doubtPatience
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
		c.ignoresHealthCheck(context.Background())
	}()
}

// ignoresHealthCheck waits a second for an answer. An error is a sign of life, too.
func (c *connection) ignoresHealthCheck(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	err := c.Invoke(ctx, "/grpc.health.v1.Health/Check", &emptypb.Empty{}, &emptypb.Empty{})
	return status.Code(err) == codes.DeadlineExceeded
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
			cancel(unavailable("%w for %v", errSilence, silence))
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
	socket, info, err := w.TransportCredentials.ClientHandshake(ctx, name, countedSocket{raw, w.conn, &name})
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

// A countedSocket also notes the connection's host. gRPC can try several at once, but keeps reading from only one.
type countedSocket struct {
	net.Conn
	conn *connection
	host *string
}

func (s countedSocket) Read(buffer []byte) (int, error) {
	count, err := s.Conn.Read(buffer)
	if count > 0 {
		s.conn.receivedBytes.Add(int64(count))
		s.conn.host.Store(s.host)
	}
	return count, err
}
