// The generator's writes to the HTTP API. Each has a random key, and a value that begins with its number, so
// that the topic can later be compared with the statuses. No write is repeated.
package main

import (
	"bufio"
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// An HTTP/1.1 connection carries one call, so the generator opens up to this many for each of -connections.
const http1PerConnection = 64

// The status of each write by its number, or 0 if it has none.
var ledger struct {
	sync.Mutex
	statuses []uint16
}

func nextPost() request {
	ledger.Lock()
	number := len(ledger.statuses)
	ledger.statuses = append(ledger.statuses, 0)
	ledger.Unlock()
	value := slices.Clone(payload)
	binary.BigEndian.PutUint64(value, uint64(number))
	return request{path: recordsPath() + "&key=" + rand.Text(), body: value, outcomeOfStatus: func(status int) string {
		ledger.Lock()
		ledger.statuses[number] = uint16(status)
		ledger.Unlock()
		if status == http.StatusOK {
			return succeeded
		}
		return http.StatusText(status)
	}}
}

// `Audit` in src/overload/phase.ts describes the fields.
type audit struct {
	Acknowledged int `json:"acknowledged"`
	Refused      int `json:"refused"`
	Unknown      int `json:"unknown"`
	Missing      int `json:"missing"`
	Unexpected   int `json:"unexpected"`
}

// Reads the topic over Kafka's protocol.
func auditPosts() (result audit) {
	ledger.Lock()
	statuses := slices.Clone(ledger.statuses)
	ledger.Unlock()
	client := connect(kgo.ConsumeTopics(*topic), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	defer client.Close()
	ends, err := kadm.NewClient(client).ListEndOffsets(background, *topic)
	must(err)
	must(ends.Error())
	left, copies := int64(0), make([]int, len(statuses))
	ends.Each(func(end kadm.ListedOffset) { left += end.Offset })
	for left > 0 {
		fetches := client.PollFetches(background)
		must(fetches.Err())
		for record := range fetches.RecordsAll() {
			copies[binary.BigEndian.Uint64(record.Value)]++
			if record.Offset < ends[*topic][record.Partition].Offset {
				left--
			}
		}
	}
	for number, status := range statuses {
		allowed := 1
		switch {
		case status == http.StatusOK:
			result.Acknowledged++
			result.Missing += max(0, 1-copies[number])
		case status/100 == 4:
			result.Refused++
			allowed = 0
		default:
			result.Unknown++
		}
		result.Unexpected += max(0, copies[number]-allowed)
	}
	return result
}

// Like the pool of an HTTP library, this uses the connection that became idle last, opens another one if
// none is idle, and closes a connection whose call has missed its deadline.
type http1Pool struct {
	lock  sync.Mutex
	idle  []chan *pendingCall
	count int
}

func (p *http1Pool) start(_ int, deadline time.Time, done func(string)) {
	if calls := p.take(); calls != nil {
		calls <- &pendingCall{request: nextPost(), deadline: deadline, done: done}
	} else {
		done("all connections of the client are busy")
	}
}

func (p *http1Pool) take() (calls chan *pendingCall) {
	p.lock.Lock()
	defer p.lock.Unlock()
	if last := len(p.idle) - 1; last >= 0 {
		calls, p.idle = p.idle[last], p.idle[:last]
	} else if p.count < *connections*http1PerConnection {
		p.count++
		calls = make(chan *pendingCall, 1)
		go p.serve(calls)
	}
	return calls
}

func (p *http1Pool) serve(calls chan *pendingCall) {
	c := http1Connection{reader: bufio.NewReaderSize(nil, 1024)}
	for isOpen := true; isOpen; {
		call := <-calls
		outcome, err := c.exchange(call)
		if err != nil {
			c.close()
			outcome = "connection: " + err.Error()
		}
		if os.IsTimeout(err) {
			outcome = tooLate
		}
		p.lock.Lock()
		if isOpen = c.conn != nil; isOpen {
			p.idle = append(p.idle, calls)
		} else {
			p.count--
		}
		p.lock.Unlock()
		call.done(outcome)
	}
}

type http1Connection struct {
	conn   net.Conn
	host   string
	reader *bufio.Reader
	output []byte
}

func (c *http1Connection) close() {
	if c.conn != nil {
		c.conn.Close()
		c.conn = nil
	}
}

func (c *http1Connection) exchange(call *pendingCall) (outcome string, err error) {
	if c.conn == nil {
		if c.conn, err = dialPlain(); err != nil {
			return "", err
		}
		c.host = c.conn.RemoteAddr().String()
		c.reader.Reset(c.conn)
	}
	c.conn.SetDeadline(call.deadline)
	c.output = fmt.Appendf(c.output[:0], "POST %s HTTP/1.1\r\nhost: %s\r\nconnect-timeout-ms: %s\r\ncontent-length: %d\r\n\r\n%s",
		call.path, c.host, timeoutMs(time.Until(call.deadline)), len(call.body), call.body)
	if _, err = c.conn.Write(c.output); err != nil {
		return "", err
	}
	response, err := http.ReadResponse(c.reader, nil)
	if err != nil {
		return "", err
	}
	outcome = call.outcomeOfStatus(response.StatusCode)
	if _, err = io.Copy(io.Discard, response.Body); response.Close {
		c.close()
	}
	return outcome, err
}

func timeoutMs(left time.Duration) string {
	return strconv.FormatInt(max(0, left.Milliseconds())+1, 10)
}
