// These tests play the broker's part of each call, over real gRPC in memory and on simulated time. The package
// synctest also fails a test that leaves a goroutine behind.

package tidemark

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"path"
	"reflect"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/test/bufconn"
	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/known/emptypb"
)

// A world has three fake brokers, and a client with a topic and a queue.
type world struct {
	*testing.T
	ctx    context.Context
	stop   context.CancelFunc
	hosts  map[string]*fakeHost
	calls  chan *fakeCall
	client *Client
	topic  *Topic[[]byte]
	queue  *Queue[int]
}

type fakeHost struct {
	listener    *bufconn.Listener
	isFrozen    atomic.Bool
	timePerByte atomic.Int64
}

func simulate(t *testing.T, story func(*world), options ...grpc.ServerOption) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{T: t, hosts: map[string]*fakeHost{}, calls: make(chan *fakeCall, 1000)}
		w.ctx, w.stop = context.WithCancel(t.Context())
		for _, address := range []string{"a:1", "b:1", "c:1"} {
			host := &fakeHost{listener: bufconn.Listen(16 << 10)}
			w.hosts[address] = host
			serve := func(_ any, stream grpc.ServerStream) error { return w.serve(host, stream) }
			server := grpc.NewServer(append(options, grpc.UnknownServiceHandler(serve), grpc.MaxRecvMsgSize(maxMessageBytes))...)
			go server.Serve(host.listener)
			t.Cleanup(server.Stop)
		}
		w.connect(ClientOptions{})
		story(w)
	})
}

func (w *world) connect(options ClientOptions) {
	options.Logger = slog.New(slog.NewTextHandler(w.Output(), nil))
	options.dial = func(ctx context.Context, address string) (net.Conn, error) {
		socket, err := w.hosts[address].listener.DialContext(ctx)
		open, closed := context.WithCancel(context.Background())
		return fakeSocket{socket, w.hosts[address], open, closed}, err
	}
	client, err := Connect("a:1, b:1, c:1", &options)
	is(w, err, nil)
	w.Cleanup(func() { client.Close() })
	w.client, w.topic, w.queue = client, NewTopic[[]byte](client, "t", nil), NewQueue[int](client, "q", nil)
}

type fakeSocket struct {
	net.Conn
	host   *fakeHost
	open   context.Context
	closed context.CancelFunc
}

func (s fakeSocket) Read(buffer []byte) (int, error) {
	count, err := s.Conn.Read(buffer)
	sleep(s.open, time.Duration(int64(count)*s.host.timePerByte.Load()))
	if s.host.isFrozen.Load() {
		<-s.open.Done()
		return 0, net.ErrClosed
	}
	return count, err
}

func (s fakeSocket) Write(buffer []byte) (int, error) {
	if s.host.isFrozen.Load() {
		<-s.open.Done()
		return 0, net.ErrClosed
	}
	return s.Conn.Write(buffer)
}

func (s fakeSocket) Close() error {
	s.closed()
	return s.Conn.Close()
}

// A fakeCall takes and returns messages in Protobuf's text format. It exchanges heartbeats by itself.
type fakeCall struct {
	grpc.ServerStream
	world    *world
	host     *fakeHost
	method   string
	requests chan proto.Message // A nil entry is the client's half-close.
	actions  chan any           // Each is a response, or the final error.
}

func (w *world) serve(host *fakeHost, stream grpc.ServerStream) error {
	method, _ := grpc.MethodFromServerStream(stream)
	c := &fakeCall{
		ServerStream: stream, world: w, host: host, method: path.Base(method),
		requests: make(chan proto.Message, 1000), actions: make(chan any, 1000),
	}
	if c.method == "Check" || c.method == "ListTopics" || c.method == "CreateTopic" {
		return stream.SendMsg(&emptypb.Empty{})
	}
	go c.readRequests()
	w.calls <- c
	for {
		select {
		case action := <-c.actions:
			if _, isResponse := action.(proto.Message); !isResponse {
				err, _ := action.(error)
				return err
			}
			stream.SendMsg(action)
		case <-time.After(heartbeatInterval):
			if heartbeat, err := c.parse("Response", "heartbeat {}"); err == nil {
				stream.SendMsg(heartbeat)
			}
		case <-stream.Context().Done():
			return stream.Context().Err()
		}
	}
}

func (c *fakeCall) readRequests() {
	heartbeat, _ := c.parse("Request", "heartbeat {}")
	for {
		request, _ := c.parse("Request", "")
		switch err := c.RecvMsg(request); {
		case err == io.EOF:
			c.requests <- nil
			return
		case err != nil:
			return
		case !proto.Equal(request, heartbeat):
			c.requests <- request
		}
	}
}

func (c *fakeCall) parse(suffix, text string) (proto.Message, error) {
	kind, _ := protoregistry.GlobalTypes.FindMessageByName(protoreflect.FullName("tidemark.v1." + c.method + suffix))
	message := kind.New().Interface()
	return message, prototext.Unmarshal([]byte(text), message)
}

func (w *world) accept(method string) *fakeCall {
	w.Helper()
	call := next(w, w.calls)
	equal(w, call.method, method)
	return call
}

// expect takes the next request, which must have the fields of the text.
func (c *fakeCall) expect(text string) proto.Message {
	c.world.Helper()
	expected, err := c.parse("Request", text)
	is(c.world, err, nil)
	request := next(c.world, c.requests)
	if request == nil || !hasFields(request.ProtoReflect(), expected.ProtoReflect()) {
		c.world.Fatalf("got the request {%.1000v}, expected {%s}", request, text)
	}
	return request
}

func hasFields(actual, expected protoreflect.Message) bool {
	for field, value := range expected.Range {
		matches := actual.Has(field)
		switch got := actual.Get(field); {
		case field.Message() == nil || !matches:
			matches = matches && got.Equal(value)
		case field.IsList():
			matches = got.List().Len() == value.List().Len()
			for i := range value.List().Len() {
				matches = matches && hasFields(got.List().Get(i).Message(), value.List().Get(i).Message())
			}
		default:
			matches = hasFields(got.Message(), value.Message())
		}
		if !matches {
			return false
		}
	}
	return true
}

func (c *fakeCall) respond(text ...string) {
	c.world.Helper()
	response, err := c.parse("Response", strings.Join(text, " "))
	is(c.world, err, nil)
	c.actions <- response
	synctest.Wait()
}

// succeed sends the last response.
func (c *fakeCall) succeed(text string) {
	c.respond(text)
	c.actions <- nil
}

func (c *fakeCall) fail(code codes.Code, name string) {
	failure, _ := status.New(code, name+": advice").WithDetails(&errdetails.ErrorInfo{Domain: "tidemark", Reason: name})
	c.actions <- failure.Err()
	synctest.Wait()
}

func (c *fakeCall) interrupt() { c.fail(codes.Unavailable, "BROKER_NOT_AVAILABLE") }

func (c *fakeCall) expectHalfClose() {
	c.world.Helper()
	equal(c.world, next(c.world, c.requests), nil)
	c.actions <- nil
}

func background(run func() error) chan error {
	result := make(chan error, 1)
	go func() { result <- run() }()
	return result
}

func errorOf[T any](_ T, err error) error { return err }

func next[T any](t testing.TB, channel <-chan T) (value T) {
	t.Helper()
	select {
	case value = <-channel:
	case <-time.After(3 * time.Minute):
		t.Fatal("nothing has arrived")
	}
	return value
}

func equal[T any](t testing.TB, actual, expected T) {
	t.Helper()
	if !reflect.DeepEqual(actual, expected) {
		t.Fatalf("got %v, expected %v", actual, expected)
	}
}

func is(t testing.TB, err, expected error) {
	t.Helper()
	if !errors.Is(err, expected) {
		t.Fatalf("got the error %v, expected %v", err, expected)
	}
}

func within(t testing.TB, since time.Time, limit time.Duration) {
	t.Helper()
	if took := time.Since(since); took > limit {
		t.Fatalf("it took %v, above the limit of %v", took, limit)
	}
}
