package tidemark

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"
)

const (
	// A handler has this long to return after it was told that its time is over.
	abandonGrace = time.Second
	// An abandoned handler keeps its goroutine and memory, so a worker takes no more work with this many.
	maxAbandoned = 100
)

var (
	errTimeLimit = fmt.Errorf("the handler has exceeded its time limit: %w", context.DeadlineExceeded)
	errAbandoned = fmt.Errorf("%w, and was abandoned", errTimeLimit)
)

// These are the states of a watchdog.
const (
	betweenCalls int32 = iota
	inCall
	expired
)

// A watchdog abandons a handler that ignores the end of its context. Go cannot stop a goroutine, so the handler
// keeps running, but the watchdog takes over its work. Exactly one of them continues after each call.
type watchdog struct {
	monitor *monitor
	timer   *time.Timer
	state   atomic.Int32
}

// start calls takeOver on another goroutine if a handler is running after the limit and the grace.
func (w *watchdog) start(monitor *monitor, limit time.Duration, takeOver func()) {
	w.monitor = monitor
	w.timer = time.AfterFunc(limit+abandonGrace, func() {
		if w.state.Swap(expired) == inCall {
			monitor.running.Add(-1)
			monitor.abandoned.Add(1)
			takeOver()
		}
	})
}

// expireSoon leaves the handler only the grace. The caller has ended the handler's context.
func (w *watchdog) expireSoon() {
	if w.timer.Stop() {
		w.timer.Reset(abandonGrace)
	}
}

func (w *watchdog) stop() { w.timer.Stop() }

// beginCall returns false if the time is over, so that the handler must not be called.
func (w *watchdog) beginCall() bool {
	if !w.state.CompareAndSwap(betweenCalls, inCall) {
		return false
	}
	w.monitor.running.Add(1)
	return true
}

// endCall returns false if the handler was abandoned. The caller must then drop its outcome.
func (w *watchdog) endCall() bool {
	if !w.state.CompareAndSwap(inCall, betweenCalls) {
		w.monitor.abandoned.Add(-1)
		return false
	}
	w.monitor.running.Add(-1)
	return true
}
