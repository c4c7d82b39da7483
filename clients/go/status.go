// A client knows the state of its consumers and workers, because Process blocks and so cannot return a handle.

package tidemark

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
)

// A client remembers this many workers that have ended.
const maxEndedWorkers = 100

// WorkerState is a stage in the life of a consumer or worker.
type WorkerState string

const (
	// WorkerStarting means that no broker has accepted the worker yet.
	WorkerStarting WorkerState = "starting"
	// WorkerRunning means that the worker is connected, whether or not it has work.
	WorkerRunning WorkerState = "running"
	// WorkerReconnecting means that the worker has lost its broker, and keeps trying.
	WorkerReconnecting WorkerState = "reconnecting"
	// WorkerStopping means that the worker waits for its last handlers and results.
	WorkerStopping WorkerState = "stopping"
	// WorkerStopped means that Process has returned nil.
	WorkerStopped WorkerState = "stopped"
	// WorkerFailed means that Process has returned an error.
	WorkerFailed WorkerState = "failed"
)

// WorkerStatus describes a worker of a queue, or a consumer in a group.
type WorkerStatus struct {
	// A worker has a Queue, and a consumer has a Group and Topics. The names lack the client's namespace.
	Queue, Group string
	Topics       []string
	State        WorkerState
	// LastError is the last failure of the worker itself, also if that has passed. Handlers do not set it.
	LastError error
	// Running counts the handlers for which the worker waits. Abandoned counts the handlers that have ignored the
	// end of their time, and have not returned since. With 100 of them, the worker takes no more work.
	Running, Abandoned int
}

// Healthy reports whether the worker is running and takes work.
func (s WorkerStatus) Healthy() bool { return s.State == WorkerRunning && s.Abandoned < maxAbandoned }

// String names the worker and its state.
func (s WorkerStatus) String() string {
	text := fmt.Sprintf("%s is %s", s.name(), s.State)
	if s.Abandoned > 0 {
		text += fmt.Sprintf(" with %d abandoned handlers", s.Abandoned)
	}
	return text
}

func (s WorkerStatus) name() string {
	if s.Queue != "" {
		return "the worker of " + s.Queue
	}
	return fmt.Sprintf("the consumer of %s in the group %s", strings.Join(s.Topics, ", "), s.Group)
}

func (s WorkerStatus) hasEnded() bool { return s.State == WorkerStopped || s.State == WorkerFailed }

// Workers returns the status of the client's consumers and workers, in the order in which they were started. One
// that has ended is listed until another one starts with the same queue, or the same group and topics.
func (c *Client) Workers() []WorkerStatus {
	c.monitors.mu.Lock()
	defer c.monitors.mu.Unlock()
	statuses := make([]WorkerStatus, len(c.monitors.all))
	for i, m := range c.monitors.all {
		statuses[i] = m.status()
	}
	return statuses
}

// Health returns nil if all consumers and workers are healthy. It ignores the ones that the application has stopped.
// Otherwise, the error names the others. It calls no broker, so it suits a health check.
func (c *Client) Health() error {
	var problems []error
	for _, status := range c.Workers() {
		switch {
		case status.Healthy() || status.State == WorkerStopped:
		case status.LastError != nil:
			problems = append(problems, fmt.Errorf("%v: %w", status, status.LastError))
		default:
			problems = append(problems, errors.New(status.String()))
		}
	}
	return errors.Join(problems...)
}

// A monitor holds the status of one consumer or worker.
type monitor struct {
	running, abandoned atomic.Int32

	mu      sync.Mutex
	current WorkerStatus
}

func (m *monitor) status() WorkerStatus {
	m.mu.Lock()
	defer m.mu.Unlock()
	status := m.current
	status.Topics = slices.Clone(status.Topics)
	status.Running, status.Abandoned = int(m.running.Load()), int(m.abandoned.Load())
	return status
}

// enter records an event, and its error if there is one. A worker that has never been connected is still starting,
// and a stopping worker can only end.
func (m *monitor) enter(state WorkerState, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if err != nil {
		m.current.LastError = err
	}
	switch from := m.current.State; {
	case from == WorkerStarting && state == WorkerReconnecting:
	case from == WorkerStopping && (state == WorkerRunning || state == WorkerReconnecting):
	default:
		m.current.State = state
	}
}

func (m *monitor) hasTooManyAbandoned() bool { return m.abandoned.Load() >= maxAbandoned }

// monitors lists the consumers and workers of a client.
type monitors struct {
	mu  sync.Mutex
	all []*monitor
}

// add lists a new worker, which replaces its predecessors that have ended.
func (l *monitors) add(identity WorkerStatus) *monitor {
	l.mu.Lock()
	defer l.mu.Unlock()
	identity.State = WorkerStarting
	kept, ended := []*monitor{{current: identity}}, 0
	for _, m := range slices.Backward(l.all) {
		if status := m.status(); status.hasEnded() {
			if ended++; ended > maxEndedWorkers || status.name() == identity.name() {
				continue
			}
		}
		kept = append(kept, m)
	}
	slices.Reverse(kept)
	l.all = kept
	return kept[len(kept)-1]
}
