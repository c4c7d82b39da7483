// A gRPC client for calls with one request, on bare HTTP/2 frames. It has no goroutine, context or timer for
// each call, so it leaves most of the CPU time to the brokers. Like other clients, it observes flow control
// and the limit of concurrent streams, and resets a stream at its deadline. It never retries.
// It also sends the requests of the HTTP API.
package main

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"fmt"
	"net"
	"net/url"
	"strconv"
	"sync"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/proto"
)

const (
	expiryInterval = 100 * time.Millisecond
	reconnectDelay = 100 * time.Millisecond
	// These two are the defaults of HTTP/2.
	initialWindow   = 65535
	headerTableSize = 4096
	receiveWindow   = 1 << 24
	// A gRPC message begins with a flag and its length.
	prefixBytes = 5
)

type request struct {
	path, authorization string
	body                []byte
	// Finds the failure in a response with the status OK. If it is nil, responses are dropped.
	failureIn func(response []byte) string
	// Only a request to the HTTP API has this.
	outcomeOfStatus func(status int) string
}

type pendingCall struct {
	request
	deadline time.Time
	done     func(failure string)
	response []byte
	// The result of `outcomeOfStatus`, which counts when the body has ended.
	outcome string
}

func frameMessage(message proto.Message) []byte {
	body, err := proto.MarshalOptions{}.MarshalAppend(make([]byte, prefixBytes), message)
	must(err)
	binary.BigEndian.PutUint32(body[1:], uint32(len(body)-prefixBytes))
	return body
}

// One connection at a time, which is replaced if it breaks.
type channel struct {
	wake chan struct{}
	// Also guards the session.
	lock    sync.Mutex
	waiting []*pendingCall
}

func newChannel() *channel { return &channel{wake: make(chan struct{}, 1)} }

func (c *channel) start(r request, deadline time.Time, done func(failure string)) {
	c.lock.Lock()
	c.waiting = append(c.waiting, &pendingCall{request: r, deadline: deadline, done: done})
	c.lock.Unlock()
	c.wakeWriter()
}

func (c *channel) wakeWriter() {
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

func (c *channel) stayConnected(dial func() (net.Conn, error)) {
	for ; ; time.Sleep(reconnectDelay) {
		c.connect(dial, nil)
	}
}

// Serves calls until the connection breaks or `stop` is closed. Then all unfinished calls fail.
func (c *channel) connect(dial func() (net.Conn, error), stop <-chan struct{}) {
	s := &session{channel: c, open: map[uint32]*pendingCall{}, nextId: 1, sendWindow: initialWindow}
	conn, err := dial()
	if err == nil {
		err = s.run(conn, stop)
		conn.Close()
	}
	c.lock.Lock()
	defer c.lock.Unlock()
	failure := fmt.Sprint("connection: ", err)
	for id := range s.open {
		s.finish(id, failure)
	}
	for _, call := range c.waiting {
		call.done(failure)
	}
	c.waiting = nil
}

type session struct {
	*channel
	framer              *http2.Framer
	output, headerBlock bytes.Buffer
	encoder             *hpack.Encoder
	decoder             *hpack.Decoder
	authority, scheme   string
	open                map[uint32]*pendingCall
	nextId              uint32
	// It is 0 until the server's settings have arrived.
	maxStreams                int
	sendWindow, receivedBytes int
	// From the latest headers.
	status, message string
	httpStatus      int
}

func (s *session) run(conn net.Conn, stop <-chan struct{}) error {
	s.framer = http2.NewFramer(&s.output, bufio.NewReader(conn))
	s.framer.SetReuseFrames()
	s.encoder, s.decoder = hpack.NewEncoder(&s.headerBlock), hpack.NewDecoder(headerTableSize, s.onHeader)
	s.authority, s.scheme = conn.RemoteAddr().String(), "https"
	if _, isPlain := conn.(*net.TCPConn); isPlain {
		s.scheme = "http"
	}
	s.output.WriteString(http2.ClientPreface)
	s.framer.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: receiveWindow})
	s.framer.WriteWindowUpdate(0, receiveWindow)
	broken := make(chan error, 1)
	go func() { broken <- s.read() }()
	expiry := time.NewTicker(expiryInterval)
	defer expiry.Stop()
	var frames []byte
	for {
		s.lock.Lock()
		s.sendWaiting()
		frames = append(frames[:0], s.output.Bytes()...)
		s.output.Reset()
		s.lock.Unlock()
		if len(frames) > 0 {
			if _, err := conn.Write(frames); err != nil {
				return err
			}
		}
		select {
		case <-s.wake:
		case <-expiry.C:
			s.resetExpired()
		case err := <-broken:
			return err
		case <-stop:
			return net.ErrClosed
		}
	}
}

func (s *session) sendWaiting() {
	for now := time.Now(); len(s.waiting) > 0; s.waiting = s.waiting[1:] {
		call := s.waiting[0]
		if now.After(call.deadline) {
			call.done(tooLate)
		} else if len(s.open) < s.maxStreams && len(call.body) <= s.sendWindow {
			s.send(call, call.deadline.Sub(now))
		} else {
			return
		}
	}
}

func (s *session) send(call *pendingCall, timeout time.Duration) {
	s.headerBlock.Reset()
	own := [...][2]string{{"content-type", "application/grpc"}, {"te", "trailers"}, {"grpc-timeout", timeoutMs(timeout) + "m"}}
	if call.outcomeOfStatus != nil {
		own = [...][2]string{{"connect-timeout-ms", timeoutMs(timeout)}, {"content-length", strconv.Itoa(len(call.body))}, {}}
	}
	for _, field := range [...][2]string{{":method", "POST"}, {":scheme", s.scheme}, {":path", call.path},
		{":authority", s.authority}, own[0], own[1], own[2], {"authorization", call.authorization}} {
		if field[1] != "" {
			s.encoder.WriteField(hpack.HeaderField{Name: field[0], Value: field[1]})
		}
	}
	s.framer.WriteHeaders(http2.HeadersFrameParam{StreamID: s.nextId, BlockFragment: s.headerBlock.Bytes(), EndHeaders: true})
	s.framer.WriteData(s.nextId, true, call.body)
	s.open[s.nextId] = call
	s.nextId += 2
	s.sendWindow -= len(call.body)
}

func (s *session) resetExpired() {
	s.lock.Lock()
	defer s.lock.Unlock()
	now := time.Now()
	for id, call := range s.open {
		if now.After(call.deadline) {
			s.framer.WriteRSTStream(id, http2.ErrCodeCancel)
			s.finish(id, tooLate)
		}
	}
}

func (s *session) finish(id uint32, failure string) {
	if call := s.open[id]; call != nil {
		delete(s.open, id)
		call.done(failure)
	}
}

func (s *session) read() error {
	for {
		frame, err := s.framer.ReadFrame()
		if err != nil {
			return err
		}
		s.lock.Lock()
		err = s.onFrame(frame)
		if s.output.Len() > 0 || len(s.waiting) > 0 {
			s.wakeWriter()
		}
		s.lock.Unlock()
		if err != nil {
			return err
		}
	}
}

func (s *session) onFrame(frame http2.Frame) error {
	id := frame.Header().StreamID
	switch frame := frame.(type) {
	case *http2.HeadersFrame:
		s.status, s.message = "", ""
		if _, err := s.decoder.Write(frame.HeaderBlockFragment()); err != nil {
			return err
		}
		if call := s.open[id]; call != nil && call.outcomeOfStatus != nil {
			call.outcome = call.outcomeOfStatus(s.httpStatus)
		} else if call != nil && frame.StreamEnded() {
			s.finish(id, s.outcome(call))
		}
		return s.decoder.Close()
	case *http2.DataFrame:
		if call := s.open[id]; call != nil && call.failureIn != nil {
			call.response = append(call.response, frame.Data()...)
		} else if call != nil && call.outcomeOfStatus != nil && frame.StreamEnded() {
			s.finish(id, call.outcome)
		}
		if s.receivedBytes += int(frame.Length); s.receivedBytes > receiveWindow/2 {
			s.framer.WriteWindowUpdate(0, uint32(s.receivedBytes))
			s.receivedBytes = 0
		}
	case *http2.RSTStreamFrame:
		s.finish(id, "stream reset: "+frame.ErrCode.String())
	case *http2.WindowUpdateFrame:
		if id == 0 {
			s.sendWindow += int(frame.Increment)
		}
	case *http2.SettingsFrame:
		if frame.IsAck() {
			break
		}
		if limit, isSet := frame.Value(http2.SettingMaxConcurrentStreams); isSet {
			s.maxStreams = int(limit)
		} else if s.maxStreams == 0 {
			s.maxStreams = 1 << 30
		}
		s.framer.WriteSettingsAck()
	case *http2.PingFrame:
		if !frame.IsAck() {
			s.framer.WritePing(true, frame.Data)
		}
	case *http2.GoAwayFrame:
		return fmt.Errorf("GOAWAY %v %s", frame.ErrCode, frame.DebugData())
	}
	return nil
}

func (s *session) onHeader(field hpack.HeaderField) {
	switch field.Name {
	case ":status":
		s.httpStatus, _ = strconv.Atoi(field.Value)
	case "grpc-status":
		s.status = field.Value
	case "grpc-message":
		s.message = field.Value
	}
}

func (s *session) outcome(call *pendingCall) string {
	switch {
	case s.status != "0":
		code, _ := strconv.Atoi(s.status)
		message, _ := url.PathUnescape(s.message)
		return codes.Code(code).String() + ": " + message
	case call.failureIn == nil:
		return succeeded
	case len(call.response) < prefixBytes:
		return "no response"
	}
	return call.failureIn(call.response[prefixBytes:])
}
