// Makes short calls in a loop or at a fixed rate. Each line of input describes a phase, and is answered with a
// line that has its tally. src/overload/phase.ts describes both. Connections stay open between the phases.
package main

import (
	"encoding/json"
	"os"
	"regexp"
	"runtime/debug"
	"sync"
	"time"
)

const (
	paceInterval = 4 * time.Millisecond
	// A generator that has fallen further behind skips calls, because a burst would be another load.
	maxLag            = 250 * time.Millisecond
	pauseAfterFailure = 10 * time.Millisecond
	maxFailureLength  = 120
	succeeded         = ""
	tooLate           = "deadline exceeded"
)

// Starts the call with this number, and does not block. `done` gets `succeeded` or the reason of the failure.
type startCall func(number int, deadline time.Time, done func(failure string))

type phase struct {
	Callers    int     `json:"callers"`
	Rate       float64 `json:"rate"`
	Seconds    int     `json:"seconds"`
	DeadlineMs int     `json:"deadlineMs"`
	// Asks for the result of `auditPosts` instead of a phase.
	Audit bool `json:"audit"`
}

type tally struct {
	Offered    int            `json:"offered"`
	Succeeded  int            `json:"succeeded"`
	PerSecond  []int          `json:"perSecond"`
	Failures   map[string]int `json:"failures"`
	CpuSeconds float64        `json:"cpuSeconds"`
}

type phaseRun struct {
	start    startCall
	began    time.Time
	timeout  time.Duration
	lock     sync.Mutex
	tally    tally
	finished int
}

// Answers each line of the input until that ends.
func answerLines[Input, Output any](answer func(Input) Output) {
	lines, output := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	for lines.More() {
		var input Input
		must(lines.Decode(&input))
		must(output.Encode(answer(input)))
	}
}

func generate(start startCall) {
	// The generator shares the cores with the brokers, so it trades memory for fewer collections.
	debug.SetGCPercent(800)
	answerLines(func(p phase) any {
		if p.Audit {
			return auditPosts()
		}
		return runPhase(p, start)
	})
}

func runPhase(p phase, start startCall) tally {
	r := &phaseRun{start: start, began: time.Now(), timeout: time.Duration(p.DeadlineMs) * time.Millisecond}
	r.tally = tally{PerSecond: make([]int, p.Seconds), Failures: map[string]int{}}
	end, cpuBefore := r.began.Add(time.Duration(p.Seconds)*time.Second), clientCpu()
	for range p.Callers {
		go r.loop(end)
	}
	if p.Rate > 0 {
		r.pace(p.Rate, end)
	}
	time.Sleep(time.Until(end))
	for !r.isFinished() && time.Since(end) < r.timeout {
		time.Sleep(paceInterval)
	}
	result := r.result()
	result.CpuSeconds = (clientCpu() - cpuBefore).Seconds()
	return result
}

func (r *phaseRun) loop(end time.Time) {
	outcomes := make(chan string, 1)
	report := func(failure string) { outcomes <- failure }
	for time.Now().Before(end) {
		if r.call(report); <-outcomes != succeeded {
			time.Sleep(pauseAfterFailure)
		}
	}
}

// Starts calls at the rate, whatever becomes of the earlier ones.
func (r *phaseRun) pace(rate float64, end time.Time) {
	interval := max(paceInterval, time.Duration(float64(time.Second)/rate))
	for next := 0; time.Now().Before(end); time.Sleep(interval) {
		due := int(time.Since(r.began).Seconds() * rate)
		for next = max(next, due-int(maxLag.Seconds()*rate)); next <= due; next++ {
			r.call(func(string) {})
		}
	}
}

func (r *phaseRun) call(then func(failure string)) {
	r.lock.Lock()
	number := r.tally.Offered
	r.tally.Offered++
	r.lock.Unlock()
	deadline := time.Now().Add(r.timeout)
	r.start(number, deadline, func(failure string) {
		r.count(failure, deadline)
		then(failure)
	})
}

func (r *phaseRun) count(failure string, deadline time.Time) {
	now := time.Now()
	r.lock.Lock()
	defer r.lock.Unlock()
	r.finished++
	switch {
	case now.After(deadline):
		r.tally.Failures[tooLate]++
	case failure != succeeded:
		r.tally.Failures[failure]++
	default:
		r.tally.Succeeded++
		if second := int(now.Sub(r.began) / time.Second); second < len(r.tally.PerSecond) {
			r.tally.PerSecond[second]++
		}
	}
}

func (r *phaseRun) isFinished() bool {
	r.lock.Lock()
	defer r.lock.Unlock()
	return r.finished == r.tally.Offered
}

// Calls that are still open have missed their deadlines.
func (r *phaseRun) result() tally {
	r.lock.Lock()
	defer r.lock.Unlock()
	result := r.tally
	result.Failures = byKind(result.Failures)
	if open := result.Offered - r.finished; open > 0 {
		result.Failures[tooLate] += open
	}
	return result
}

var numbers = regexp.MustCompile(`\b[0-9a-f]*[0-9][0-9a-f]*\b`)

// Adds up the failures whose reasons differ only in numbers.
func byKind(failures map[string]int) map[string]int {
	kinds := map[string]int{}
	for reason, count := range failures {
		kind := numbers.ReplaceAllString(reason, "N")
		kinds[kind[:min(len(kind), maxFailureLength)]] += count
	}
	return kinds
}

func outcomeOf(err error) string {
	if err != nil {
		return err.Error()
	}
	return succeeded
}
