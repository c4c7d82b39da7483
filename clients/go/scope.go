package tidemark

import (
	"context"
	"sync"
)

// A scope tracks running work, so that it can be stopped and awaited together.
type scope struct {
	ctx     context.Context // It ends with ErrClosed.
	cancel  context.CancelCauseFunc
	mu      sync.Mutex
	running sync.WaitGroup
}

func newScope() *scope {
	ctx, cancel := context.WithCancelCause(context.Background())
	return &scope{ctx: ctx, cancel: cancel}
}

// enter returns a context that ends with ctx or the scope. The caller must call leave once.
func (s *scope) enter(ctx context.Context) (_ context.Context, leave func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ctx.Err() != nil {
		cancel(ErrClosed)
		return ctx, func() {}
	}
	s.running.Add(1)
	stop := context.AfterFunc(s.ctx, func() { cancel(ErrClosed) })
	return ctx, func() {
		stop()
		cancel(nil)
		s.running.Done()
	}
}

func (s *scope) close() {
	s.mu.Lock()
	s.cancel(ErrClosed)
	s.mu.Unlock()
	s.running.Wait()
}

// A wakeup tells a loop to look at shared state. Notifications that the loop has not seen yet count as one.
type wakeup chan struct{}

func newWakeup() wakeup { return make(wakeup, 1) }

func (w wakeup) notify() {
	select {
	case w <- struct{}{}:
	default:
	}
}

// A broadcast wakes all goroutines that wait for a change of some state. The mutex of that state guards it.
type broadcast struct{ channel chan struct{} }

// next returns a channel that the next notification closes.
func (b *broadcast) next() <-chan struct{} {
	if b.channel == nil {
		b.channel = make(chan struct{})
	}
	return b.channel
}

func (b *broadcast) notify() {
	if b.channel != nil {
		close(b.channel)
		b.channel = nil
	}
}
