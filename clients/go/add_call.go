// An AddJobs call carries the jobs of several callers, or those of AddMany. Each job has a retry ID, by which the
// brokers recognize it in a repeated request, and an outcome of its own.

package tidemark

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	pb "tidemark/v1"
)

// A request can have 10,000 jobs and 4 MiB. Counting some bytes for each header also limits their number.
const (
	maxJobsPerCall  = 10_000
	maxAddCallBytes = 3 << 20
	jobHeaderBytes  = 100
)

// A pendingJob waits for its outcome, which is valid once done is closed.
type pendingJob struct {
	ctx    context.Context // After its end, the job is not sent again.
	job    *pb.NewJob
	done   chan struct{}
	result AddResult
	err    error
	// lastFailure tells a caller that gives up why the job has had to wait.
	lastFailure atomic.Pointer[error]
}

func newPendingJob(ctx context.Context, job *pb.NewJob) *pendingJob {
	job.RetryId = rand.Text()
	return &pendingJob{ctx: ctx, job: job, done: make(chan struct{})}
}

func (p *pendingJob) isWithdrawn() bool { return p.ctx.Err() != nil }

// interrupted returns the error for a withdrawn job.
func (p *pendingJob) interrupted() error {
	return (&retrier{last: orZero(p.lastFailure.Load())}).interrupted(p.ctx)
}

// fittingJobs returns how many of the first jobs fit into one request. A large job travels alone.
func fittingJobs(jobs []*pendingJob) int {
	size := 0
	for count, pending := range jobs {
		size += proto.Size(pending.job) + jobHeaderBytes*len(pending.job.Headers)
		if count == maxJobsPerCall || count > 0 && size > maxAddCallBytes {
			return count
		}
	}
	return len(jobs)
}

// A retryAge tracks a write that is repeated. A broker refuses a repetition that it might no longer recognize.
type retryAge struct {
	attemptAt time.Time
	// unknownAt is the start of the first attempt that may have stored the write, or zero.
	unknownAt time.Time
}

// beginAttempt returns the retry_age_ms of the next request.
func (r *retryAge) beginAttempt() int64 {
	if r.attemptAt = time.Now(); r.unknownAt.IsZero() {
		return 0
	}
	return max(1, r.attemptAt.Sub(r.unknownAt).Milliseconds())
}

func (r *retryAge) noteFailure(mayHaveEffect bool) {
	if mayHaveEffect && r.unknownAt.IsZero() {
		r.unknownAt = r.attemptAt
	}
}

// explain keeps the caller from taking a refusal for proof that an earlier attempt has stored nothing.
func (r *retryAge) explain(err error) error {
	if err == nil || r.unknownAt.IsZero() || isOutage(err) {
		return err
	}
	return fmt.Errorf("%w (%w: an earlier attempt may have stored the job)", err, ErrUnavailable)
}

// refusesRetryID recognizes a broker of version 0.1.0, which takes no retry ID for a flow or for a job with an ID.
func refusesRetryID(err error) bool {
	return errors.Is(err, ErrInvalidRequest) && strings.Contains(detailsOf(err).Message, "retry_id")
}

// An addCall repeats a request with the jobs that have no outcome yet.
type addCall struct {
	client *Client
	queue  *declaration
	jobs   []*pendingJob
	age    retryAge
}

// run returns when all jobs have their outcomes.
func (a *addCall) run(ctx context.Context) {
	for len(a.jobs) > 0 {
		err := withDeclared(ctx, func() error { return a.invoke(ctx) }, a.queue)
		switch {
		case err == nil:
		case refusesRetryID(err) && dropRetryIDs(a.jobs):
		case errors.Is(err, ErrInvalidRequest) && len(a.jobs) > 1:
			// The status does not say which job is invalid, so each half gets a call of its own.
			half := *a
			half.jobs, a.jobs = a.jobs[:len(a.jobs)/2], a.jobs[len(a.jobs)/2:]
			half.run(ctx)
		default:
			for _, pending := range a.jobs {
				a.settle(pending, AddResult{}, err)
			}
			return
		}
	}
}

func (a *addCall) invoke(ctx context.Context) error {
	request, response := &pb.AddJobsRequest{Queue: a.queue.fullName}, &pb.AddJobsResponse{}
	return a.client.invoke(ctx, call{
		method: pb.QueueService_AddJobs_FullMethodName, firstAttempt: shortAttempt, request: request, response: response,
		prepare: func() {
			a.dropWithdrawn()
			request.RetryAgeMs, request.Jobs = a.age.beginAttempt(), make([]*pb.NewJob, len(a.jobs))
			for i, pending := range a.jobs {
				request.Jobs[i] = pending.job
			}
		},
		check: func() error { return a.applyResults(response.Results) },
		retrying: func(failure error, mayHaveEffect bool) {
			a.age.noteFailure(mayHaveEffect)
			for _, pending := range a.jobs {
				pending.lastFailure.Store(&failure)
			}
		},
	})
}

// dropWithdrawn ends the jobs whose callers have left. If all have left, the context of the call ends instead.
func (a *addCall) dropWithdrawn() {
	var wanted, withdrawn []*pendingJob
	for _, pending := range a.jobs {
		if pending.isWithdrawn() {
			withdrawn = append(withdrawn, pending)
		} else {
			wanted = append(wanted, pending)
		}
	}
	if len(wanted) > 0 {
		for _, pending := range withdrawn {
			a.settle(pending, AddResult{}, pending.interrupted())
		}
		a.jobs = wanted
	}
}

// applyResults keeps the jobs that need another request. It returns an error if that should wait for a backoff.
func (a *addCall) applyResults(results []*pb.AddJobResult) (retriable error) {
	if len(results) != len(a.jobs) {
		return unavailable("the response has %d results instead of %d", len(results), len(a.jobs))
	}
	var remaining []*pendingJob
	for i, result := range results {
		switch err := itemError(result.Error); {
		case err == nil:
			a.settle(a.jobs[i], AddResult{result.Id, result.Duplicate, result.Replaced}, nil)
		case result.Error.Retriable:
			remaining, retriable = append(remaining, a.jobs[i]), err
		case refusesRetryID(err) && dropRetryIDs(a.jobs[i:i+1]):
			remaining = append(remaining, a.jobs[i])
		default:
			a.settle(a.jobs[i], AddResult{}, err)
		}
	}
	a.jobs = remaining
	return retriable
}

// dropRetryIDs leaves the jobs with an ID to the protection of that ID. It reports whether it has changed one.
func dropRetryIDs(jobs []*pendingJob) (hasChanged bool) {
	for _, pending := range jobs {
		if pending.job.Id != "" && pending.job.RetryId != "" {
			pending.job.RetryId, hasChanged = "", true
		}
	}
	return hasChanged
}

func (a *addCall) settle(pending *pendingJob, result AddResult, err error) {
	pending.result, pending.err = result, a.age.explain(err)
	close(pending.done)
}
