// Concurrent adds to a queue share calls. A lone add is sent at once. While its call is under way, the next ones
// collect, and then travel together.

package tidemark

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	pb "tidemark/v1"
)

// The next jobs wait only this long for a call, because a single partition without a leader can hold it up.
const maxAddWait = 250 * time.Millisecond

// adders holds the jobs that wait for a call. The zero value is ready for use.
type adders struct {
	mu sync.Mutex
	// waiting has an entry, which can be empty, for each queue whose latest call holds back further jobs.
	waiting map[string][]*pendingJob
}

// add returns when the job has an outcome, or ctx has ended.
func (a *adders) add(ctx context.Context, client *Client, queue *declaration, job *pb.NewJob) (AddResult, error) {
	pending := newPendingJob(ctx, job)
	a.mu.Lock()
	if a.waiting == nil {
		a.waiting = map[string][]*pendingJob{}
	}
	waiting, isBusy := a.waiting[queue.fullName]
	if isBusy {
		waiting = append(waiting, pending)
	}
	a.waiting[queue.fullName] = waiting
	a.mu.Unlock()
	if !isBusy {
		a.send(client, queue, []*pendingJob{pending})
	}
	// A shared call that has ended with its callers knows neither their deadlines nor their causes.
	if awaitClosed(ctx, pending.done) != nil || isBusy && pending.err != nil && pending.isWithdrawn() {
		return AddResult{}, pending.interrupted()
	}
	return pending.result, pending.err
}

// send makes one call, and then lets the next one begin. The call for a lone job ends with its context, so it can
// run on the goroutine of that job's caller.
func (a *adders) send(client *Client, queue *declaration, jobs []*pendingJob) {
	sendNext := func() {
		if next := a.take(queue.fullName); len(next) > 0 {
			go a.send(client, queue, next)
		}
	}
	overdue := time.AfterFunc(maxAddWait, sendNext)
	ctx, cancel := sharedContext(jobs)
	defer cancel()
	if (&addCall{client: client, queue: queue, jobs: jobs}).run(ctx); overdue.Stop() {
		sendNext()
	}
}

// take removes the jobs for one call. If there are none, the next add starts a call by itself.
func (a *adders) take(queue string) []*pendingJob {
	a.mu.Lock()
	defer a.mu.Unlock()
	waiting := slices.DeleteFunc(a.waiting[queue], (*pendingJob).isWithdrawn)
	count := fittingJobs(waiting)
	if a.waiting[queue] = slices.Clone(waiting[count:]); count == 0 {
		delete(a.waiting, queue)
	}
	return waiting[:count]
}

// sharedContext returns a context that ends when the callers of all jobs have left. It has the values of the
// first caller.
func sharedContext(jobs []*pendingJob) (context.Context, context.CancelFunc) {
	if len(jobs) == 1 {
		return jobs[0].ctx, func() {}
	}
	ctx, cancel := context.WithCancel(context.WithoutCancel(jobs[0].ctx))
	var left atomic.Int32
	for _, job := range jobs {
		// Add cancels this context when it returns, so the function needs no stop.
		context.AfterFunc(job.ctx, func() {
			if int(left.Add(1)) == len(jobs) {
				cancel()
			}
		})
	}
	return ctx, cancel
}
