// Consumers and workers stop in the same steps.

package tidemark

import (
	"cmp"
	"context"
	"time"

	"google.golang.org/grpc/codes"
)

var (
	errShutdownTimeout = newError(codes.DeadlineExceeded, "REQUEST_TIMED_OUT", "handlers were still running after ShutdownTimeout; their work will be repeated")
	errLeaveTimeout    = newError(codes.DeadlineExceeded, "REQUEST_TIMED_OUT", "no broker has confirmed the last results; their work may be repeated")
)

type phase int

const (
	working  phase = iota
	draining       // The running handlers finish, and no others begin.
	leaving        // The broker confirms the last results, and ends the stream.
	stopped
)

// A shutdown tracks the phase of a consumer or worker, and the error that it will return.
type shutdown struct {
	phase   phase
	err     error
	monitor *monitor
	// stopping is closed when the phase working ends.
	stopping chan struct{}
	// requested and timeout are for the owner's loop, which then calls begin and expire.
	requested <-chan struct{}
	timeout   <-chan time.Time
	// handlers is the parent of the handlers' contexts.
	handlers       context.Context
	cancelHandlers context.CancelCauseFunc
	drainTimeout   time.Duration
}

// runWorker runs a consumer or worker until ctx ends or the client is closed.
func (c *Client) runWorker(ctx context.Context, identity WorkerStatus, setUp func(context.Context) error, run func(*shutdown)) error {
	ctx, leave := c.workers.enter(ctx)
	defer leave()
	if context.Cause(ctx) == ErrClosed {
		return ErrClosed
	}
	s := &shutdown{
		monitor: c.monitors.add(identity), stopping: make(chan struct{}),
		requested: ctx.Done(), drainTimeout: c.options.ShutdownTimeout,
	}
	s.handlers, s.cancelHandlers = context.WithCancelCause(context.WithoutCancel(ctx))
	defer s.cancelHandlers(nil)
	if err := setUp(ctx); ctx.Err() == nil {
		if s.err = err; err == nil {
			run(s)
		}
	}
	if s.err == nil {
		s.monitor.enter(WorkerStopped, nil)
		return nil
	}
	s.monitor.enter(WorkerFailed, s.err)
	// A go statement would drop the error.
	c.log.Error("tidemark: "+identity.name()+" has stopped", "error", s.err)
	return s.err
}

// takesWork reports whether a handler may begin. It notices the request to stop before the owner's loop does.
func (s *shutdown) takesWork() bool {
	select {
	case <-s.requested:
		return false
	default:
		return s.phase == working && !s.monitor.hasTooManyAbandoned()
	}
}

func (s *shutdown) begin(err error) {
	s.err = cmp.Or(s.err, err)
	if s.phase == working {
		s.phase, s.requested, s.timeout = draining, nil, time.After(s.drainTimeout)
		s.monitor.enter(WorkerStopping, err)
		close(s.stopping)
	}
}

// advance ends the phases that have nothing left to wait for.
func (s *shutdown) advance(runningHandlers int, hasStream bool) {
	if s.phase == draining && runningHandlers == 0 {
		s.phase, s.timeout = leaving, time.After(leaveTimeout)
	}
	if s.phase == leaving && !hasStream {
		s.phase = stopped
	}
}

func (s *shutdown) expire() {
	if s.phase == leaving {
		s.begin(errLeaveTimeout)
		s.phase = stopped
		return
	}
	s.abort(errShutdownTimeout)
	s.advance(0, true)
}

// abort tells the running handlers that their results are of no use.
func (s *shutdown) abort(err error) {
	s.begin(err)
	s.cancelHandlers(err)
}
