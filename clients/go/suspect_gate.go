package tidemark

import (
	"sync"
	"time"
)

// A suspect waits this long for the running handlers, and keeps others waiting this long, so that a slow handler
// does not stop all partitions.
const suspectPatience = 10 * time.Second

// A suspectGate lets a record that may have crashed a process run alone among all consumers of a client. A further
// crash then costs only that record an attempt. Ordinary turns share the gate. The zero value is open.
type suspectGate struct {
	mu      sync.Mutex
	isTaken bool // A suspect runs alone.
	waiting int  // These suspects keep ordinary turns from beginning.
	sharing int
	// slow counts the sharing turns that have outlasted the patience of a suspect. They have entered in earlier
	// rounds. While they run, further suspects do not wait.
	slow, round int
	changed     broadcast
}

// share waits until no suspect runs or waits. It returns nil if stop is closed first.
func (g *suspectGate) share(stop <-chan struct{}) (leave func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for g.isTaken || g.waiting > 0 {
		if !g.await(stop, nil) {
			return nil
		}
	}
	return g.join()
}

// take waits until the caller is alone, or else shares the gate with slow turns. It returns nil if stop is closed
// first. It waits for a suspect that runs alone without a limit, because that one would get the blame for the
// caller's crash; see shareIfSlow.
func (g *suspectGate) take(stop <-chan struct{}) (leave func(), isAlone bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.waiting++
	defer func() {
		g.waiting--
		g.changed.notify()
	}()
	for deadline := time.Now().Add(suspectPatience); g.isTaken || g.sharing > 0; {
		var timeout <-chan time.Time
		switch {
		case g.isTaken:
		case g.slow > 0:
			return g.join(), false
		case !time.Now().Before(deadline):
			g.slow, g.round = g.sharing, g.round+1
			return g.join(), false
		default:
			timeout = time.After(time.Until(deadline))
		}
		if !g.await(stop, timeout) {
			return nil, false
		}
	}
	g.isTaken = true
	return g.open, true
}

func (g *suspectGate) open() { g.change(func() { g.isTaken = false }) }

// shareIfSlow turns the suspect that runs alone into a slow sharing turn after suspectPatience. The result replaces
// the function from take.
func (g *suspectGate) shareIfSlow() (leave func()) {
	shared := make(chan func(), 1)
	timer := time.AfterFunc(suspectPatience, func() {
		g.change(func() {
			shared <- g.join()
			g.isTaken, g.slow, g.round = false, g.sharing, g.round+1
		})
	})
	return func() {
		if timer.Stop() {
			g.open()
		} else {
			(<-shared)()
		}
	}
}

func (g *suspectGate) join() (leave func()) {
	g.sharing++
	round := g.round
	return func() {
		g.change(func() {
			if g.sharing--; round < g.round {
				g.slow--
			}
		})
	}
}

func (g *suspectGate) change(apply func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	apply()
	g.changed.notify()
}

// await releases mu until the gate changes or the timeout passes. It returns false if stop is closed.
func (g *suspectGate) await(stop <-chan struct{}, timeout <-chan time.Time) bool {
	changed := g.changed.next()
	g.mu.Unlock()
	defer g.mu.Lock()
	select {
	case <-stop:
		return false
	case <-changed:
	case <-timeout:
	}
	return true
}
