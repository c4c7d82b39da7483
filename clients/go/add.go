package tidemark

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"
	"unicode/utf8"

	"google.golang.org/protobuf/proto"

	pb "tidemark/v1"
)

// AddOptions describes one job.
type AddOptions struct {
	// ID has up to 256 bytes. The job is dropped if one with this ID is unfinished, or was added within the
	// queue's DeduplicationWindow.
	ID string
	// Revision uses an ID again, if the earlier jobs with it have lower revisions and have ended.
	Revision int
	// Key makes the jobs that share it run one after the other.
	Key string
	// Name tells workers and operators what kind of job it is, in up to 256 bytes.
	Name    string
	Headers Headers
	// Priority is from 0 to 9, and higher ones run first. The default is 4.
	Priority *int
	// Delay or At postpones the job, by up to 366 days.
	Delay time.Duration
	At    time.Time
	// Debounce is like Delay, but the job replaces one with the same ID that is not running.
	Debounce time.Duration
	// Attempts, Backoff and Jitter override the queue's options.
	Attempts int
	Backoff  time.Duration
	Jitter   float64
	// Timeout limits each attempt, up to 7 days. The default is the worker's MaxProcessingTime.
	Timeout time.Duration
}

// AddResult is the outcome of [Queue.Add].
type AddResult struct {
	// ID is the given ID, or one that the broker has derived.
	ID string
	// Duplicate means that the given ID was taken. Below metadata.version 5, an earlier attempt of this call can be
	// the cause.
	Duplicate bool
	// Replaced means that a job with Debounce has replaced an earlier one.
	Replaced bool
}

func (q *Queue[T]) newJob(data T, o AddOptions) (job *pb.NewJob, err error) {
	if err := cmp.Or(requireUnit("Timeout", o.Timeout), requireUnit("Backoff", o.Backoff), requireUnit("Debounce", o.Debounce)); err != nil {
		return nil, err
	}
	job = &pb.NewJob{
		Id: o.ID, Revision: clamp32(o.Revision), Key: o.Key, Name: o.Name, TimeoutMs: milliseconds(o.Timeout),
		Attempts: optional(clamp32(o.Attempts)), BackoffMs: optional(milliseconds(o.Backoff)), Jitter: optional(o.Jitter),
	}
	if o.Priority != nil {
		job.Priority = proto.Int32(clamp32(*o.Priority))
	}
	switch {
	case o.Delay != 0 && o.Debounce != 0, !o.At.IsZero() && (o.Delay != 0 || o.Debounce != 0):
		return nil, invalid("several of Delay, At and Debounce are set; set only one")
	case o.Delay > 0:
		job.Due = &pb.NewJob_DelayMs{DelayMs: o.Delay.Milliseconds()}
	case o.Debounce != 0:
		job.Due = &pb.NewJob_DebounceMs{DebounceMs: o.Debounce.Milliseconds()}
	case !o.At.IsZero():
		job.Due = &pb.NewJob_DeliverAtMs{DeliverAtMs: o.At.UnixMilli()}
	}
	if !utf8.ValidString(o.ID) || !utf8.ValidString(o.Key) || !utf8.ValidString(o.Name) {
		return nil, invalid("ID, Key or Name is not valid UTF-8; encode binary data as text")
	}
	if job.Headers, err = o.Headers.toProto(""); err != nil {
		return nil, err
	}
	job.Data, err = q.Encode(data)
	return job, err
}

// prepare passes a job through the middleware, and converts it. Unless it fails, the caller must report the job's
// outcome to the observers.
func (q *Queue[T]) prepare(ctx context.Context, data T, o AddOptions) (job *pb.NewJob, watching observers, err error) {
	if o.Headers, watching, err = q.client.beforeSend(ctx, Outgoing{Destination: q.name, IsJob: true, Key: o.Key, Headers: o.Headers}); err == nil {
		job, err = q.newJob(data, o)
	}
	return job, watching.unless(err), err
}

// Add stores a job. While the queue is full or no broker is reachable, it waits until ctx ends or SendTimeout
// has passed. After [ErrUnavailable] or the end of ctx, the job may or may not be stored.
//
// If a broker fails during the call, Add continues on another one. The job is stored once, also without an ID.
// Concurrent calls for a queue share requests, but each has its own outcome.
func (q *Queue[T]) Add(ctx context.Context, data T, options *AddOptions) (result AddResult, err error) {
	job, watching, err := q.prepare(ctx, data, orZero(options))
	if err != nil {
		return AddResult{}, err
	}
	ctx, cancel := q.client.withSendTimeout(ctx)
	defer cancel()
	if err = q.ensure(ctx); err == nil {
		result, err = q.client.adders.add(ctx, q.client, q.declaration, job)
	}
	watching.report(err)
	return result, err
}

// NewJob is a job for [Queue.AddMany].
type NewJob[T any] struct {
	Data    T
	Options AddOptions
}

// AddManyError says which jobs of [Queue.AddMany] have failed. The others are stored.
type AddManyError struct {
	// Errors has an entry for each job, which is nil if that job is stored.
	Errors []error
}

// Error returns the number of failed jobs, and the first error.
func (e *AddManyError) Error() string {
	return fmt.Sprintf("%d of %d jobs failed, the first with %v", len(e.Unwrap()), len(e.Errors), cmp.Or(e.Errors...))
}

// Unwrap returns the errors that are not nil.
func (e *AddManyError) Unwrap() []error {
	return slices.DeleteFunc(slices.Clone(e.Errors), func(err error) bool { return err == nil })
}

// AddMany is like [Queue.Add] for any number of jobs, which it sends in order and with few requests. It returns
// a result for each. The jobs fail separately, so it returns the results of the others with an [AddManyError].
func (q *Queue[T]) AddMany(ctx context.Context, jobs []NewJob[T]) ([]AddResult, error) {
	all, watching := make([]*pendingJob, len(jobs)), make([]observers, len(jobs))
	limited, cancel := q.client.withSendTimeout(ctx)
	defer cancel()
	var valid []*pendingJob
	for i, given := range jobs {
		job, observers, err := q.prepare(ctx, given.Data, given.Options)
		if all[i], watching[i] = (&pendingJob{err: err}), observers; err == nil {
			all[i] = newPendingJob(limited, job)
			valid = append(valid, all[i])
		}
	}
	for len(valid) > 0 {
		count := fittingJobs(valid)
		(&addCall{client: q.client, queue: q.declaration, jobs: valid[:count]}).run(limited)
		valid = valid[count:]
	}
	results, failures := make([]AddResult, len(jobs)), make([]error, len(jobs))
	for i, job := range all {
		results[i], failures[i] = job.result, job.err
		watching[i].report(job.err)
	}
	if cmp.Or(failures...) != nil {
		return results, &AddManyError{failures}
	}
	return results, nil
}

// AddIn adds a follow-up job to a [Job.Transaction], without waiting for a broker. Other transactions hold
// only records. After an error, the whole transaction fails.
func (q *Queue[T]) AddIn(tx *Transaction, data T, options *AddOptions) error {
	if !tx.belongsToJob {
		return tx.add(transactionContent{}, invalid("only the transaction of a job can add jobs; send a record to a topic that the queue is bound to"))
	}
	job, watching, err := q.prepare(tx.context(), data, orZero(options))
	followUp := &pb.FollowUpJob{Queue: q.fullName, Job: job}
	return tx.add(transactionContent{
		jobs: []*pb.FollowUpJob{followUp}, targets: []*declaration{q.declaration}, sizeBytes: proto.Size(followUp), watching: watching,
	}, err)
}
