package tidemark

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	pb "tidemark/v1"
)

// These limits are the broker's. Applying them here bounds the memory of a worker, and the size of its requests.
const (
	maxResultBytes     = 1 << 20
	maxProgressBytes   = 4 << 10
	maxLineBytes       = 4 << 10
	maxStackBytes      = 16 << 10
	maxLogLines        = 1000
	maxFollowUps       = 10_000
	maxFollowUpHeaders = 50_000
	maxCompletionBytes = 15 << 20
)

// Job is one attempt of a job, which [Queue.Process] passes to its handler.
type Job[T any] struct {
	Data T
	// These fields have the values of [AddOptions] and [AddResult].
	ID, Key, Name string
	Revision      int
	Headers       Headers
	// Topic is the bound topic from which the job has come, or else the name of the queue.
	Topic string
	// Attempt counts from 1.
	Attempt int
	// LastAttempt means that the job is dead if this attempt fails.
	LastAttempt bool
	// Transaction takes jobs and records that are stored exactly once, when this attempt completes the job.
	Transaction *Transaction

	// These fields are nil in a job that an application's test has made.
	report *jobReport
	queue  *Queue[T]
}

// Progress reports any JSON of up to 4 KiB. The latest value is sent five times per second, and can be lost.
// The error is [ErrInvalidRequest] if the value is larger, or has no JSON form.
func (j *Job[T]) Progress(progress any) error {
	value, err := marshalJSON(progress)
	if err != nil {
		return invalid("the progress cannot be serialized: %w", err)
	}
	if len(value) > maxProgressBytes {
		return invalid("the progress has %d bytes, above the limit of %d", len(value), maxProgressBytes)
	}
	j.report.change(func(report *pb.JobReport) { report.Progress = value })
	return nil
}

// Log adds a line to the job's log. An attempt keeps up to 1,000 lines, and an outage can lose some.
func (j *Job[T]) Log(line string) {
	j.report.change(func(report *pb.JobReport) {
		if len(report.Logs) < maxLogLines {
			report.Logs = append(report.Logs, cutText(line, maxLineBytes))
		}
	})
}

// A jobReport collects the progress and log lines that are not sent yet.
type jobReport struct {
	deliveryID []byte
	changed    wakeup
	mu         sync.Mutex
	unsent     *pb.JobReport
}

func (r *jobReport) change(apply func(*pb.JobReport)) {
	if r == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.unsent == nil {
		r.unsent = &pb.JobReport{DeliveryId: r.deliveryID}
		r.changed.notify()
	}
	apply(r.unsent)
}

func (r *jobReport) take() (report *pb.JobReport) {
	r.mu.Lock()
	defer r.mu.Unlock()
	report, r.unsent = r.unsent, nil
	return report
}

// WorkerOptions configures [Queue.Process].
type WorkerOptions struct {
	// Concurrency is the number of jobs that run at the same time, up to 1,000. The default is 1.
	Concurrency int
	// MaxProcessingTime fails an attempt, and ends the context of its handler, unless the job has a Timeout
	// of its own. A handler that has not returned a second later is abandoned: its outcome is ignored, and its
	// slot is free again. The default is an hour.
	MaxProcessingTime time.Duration
}

// Process runs a worker, which calls the handler for each job that it gets. The handler's value is the job's
// result: nil, or JSON of up to 1 MiB. An error or a panic fails the attempt; see also [Unrecoverable],
// [RetryAfter] and [Postpone]. A job is dead at once if its data or result cannot be converted; see [Codec].
//
// When ctx ends, Process lets the running handlers finish, stores their results, and returns nil. The context of
// a handler has the values of ctx, but ends only if its job is cancelled, lost or timed out, after
// ShutdownTimeout, or when an outage has lasted so long that another worker could get the job. Process outlasts
// outages, and returns early only with a permanent error.
func (q *Queue[T]) Process(ctx context.Context, handler func(context.Context, *Job[T]) (any, error), options *WorkerOptions) error {
	o := orZero(options)
	o.Concurrency = cmp.Or(o.Concurrency, 1)
	setUp := func(ctx context.Context) error {
		if o.Concurrency < 1 || o.Concurrency > 1000 {
			return invalid("Concurrency is %d; use 1 to 1000", o.Concurrency)
		}
		if err := requireUnit("MaxProcessingTime", o.MaxProcessingTime); err != nil {
			return err
		}
		return q.ensure(ctx)
	}
	handle := func(ctx context.Context, delivered *pb.DeliveredJob, report *jobReport) (*pb.CompleteJob, observers, error) {
		return q.handle(ctx, handler, delivered, report)
	}
	err := q.client.runWorker(ctx, WorkerStatus{Queue: q.name}, setUp, newWorker(q.client, q.fullName, o, handle).run)
	if errors.Is(err, ErrNotFound) {
		q.exists.Store(false) // The broker would create it again without its options.
	}
	return err
}

// handle runs one attempt. On success, the caller must report the outcome of the follow-ups to the observers.
func (q *Queue[T]) handle(ctx context.Context, handler func(context.Context, *Job[T]) (any, error), delivered *pb.DeliveredJob, report *jobReport) (*pb.CompleteJob, observers, error) {
	var result []byte
	call := handlerCall(func(ctx context.Context) (transactionContent, error) {
		job := &Job[T]{
			ID: delivered.Id, Key: delivered.Key, Name: delivered.Name, Revision: int(delivered.Revision),
			Headers: headersOf(delivered.Headers), Topic: q.client.options.shortName(delivered.Topic),
			Attempt: int(delivered.Attempt), LastAttempt: delivered.LastAttempt,
			Transaction: &Transaction{ctx: ctx, belongsToJob: true}, report: report, queue: q,
		}
		if err := decode(q.codec, delivered.Data, &job.Data); err != nil {
			return transactionContent{}, conversionFailure(err)
		}
		return job.Transaction.run(func() error {
			value, err := handler(ctx, job)
			if err == nil {
				result, err = encodeResult(value)
			}
			return err
		})
	})
	var content transactionContent
	var err error
	if q.client.hasMiddleware() {
		message := IncomingMessage{Key: delivered.Key, Headers: headersOf(delivered.Headers), JobID: delivered.Id}
		incoming := &Incoming{Source: q.name, IsJob: true, Attempt: int(delivered.Attempt), Messages: []IncomingMessage{message}}
		content, err = q.client.callThroughMiddleware(ctx, incoming, call)
	} else {
		content, err = call.guarded(ctx)
	}
	if err != nil {
		return nil, nil, err
	}
	completed, err := completion(ctx, result, content)
	return completed, content.watching.unless(err), err
}

func encodeResult(value any) ([]byte, error) {
	if value == nil {
		return nil, nil
	}
	result, err := marshalJSON(value)
	if err != nil {
		return nil, conversionFailure(invalid("the result cannot be serialized: %w", err))
	}
	if len(result) > maxResultBytes {
		return nil, Unrecoverable(invalid("the result has %d bytes, above the limit of %d; store it elsewhere", len(result), maxResultBytes))
	}
	return result, nil
}

func completion(ctx context.Context, result []byte, content transactionContent) (*pb.CompleteJob, error) {
	completed := &pb.CompleteJob{Value: result, Jobs: content.jobs}
	for _, write := range content.writes {
		for _, record := range write.Records {
			followUp := &pb.FollowUpRecord{Topic: write.Topic, Key: string(record.Key), Value: record.Value, Headers: record.Headers}
			completed.Records = append(completed.Records, followUp)
		}
	}
	if err := checkLimits(completed); err != nil {
		return nil, Unrecoverable(err)
	}
	// The broker would create the targets too, but without their options.
	return completed, withDeclared(ctx, func() error { return nil }, content.targets...)
}

// checkLimits refuses a completion for which the broker could end the stream, and so stop the worker.
func checkLimits(completed *pb.CompleteJob) error {
	size, count, headers := proto.Size(completed), len(completed.Jobs)+len(completed.Records), 0
	for _, followUp := range completed.Jobs {
		headers += len(followUp.Job.Headers)
	}
	for _, followUp := range completed.Records {
		headers += len(followUp.Headers)
	}
	if size > maxCompletionBytes || count > maxFollowUps || headers > maxFollowUpHeaders {
		return invalid("the result has %d bytes, %d follow-ups and %d headers; the limits are %d, %d and %d",
			size, count, headers, maxCompletionBytes, maxFollowUps, maxFollowUpHeaders)
	}
	return nil
}

func jobResult(deliveryID []byte, completed *pb.CompleteJob, err error) *pb.JobResult {
	result := &pb.JobResult{DeliveryId: deliveryID}
	var postponed postponeError
	switch {
	case err == nil:
		result.Outcome = &pb.JobResult_Completed{Completed: completed}
	case errors.As(err, &postponed):
		result.Outcome = &pb.JobResult_Released{Released: &pb.ReleaseJob{DelayMs: milliseconds(postponed.delay)}}
	default:
		failed := &pb.FailJob{Error: cutText(err.Error(), maxLineBytes), Stack: cutText(stackOf(err), maxStackBytes)}
		if isUnrecoverable(err) {
			failed.Retry = &pb.FailJob_Unrecoverable{Unrecoverable: true}
		} else if delay, isChosen := requestedDelay(err); isChosen {
			failed.Retry = &pb.FailJob_DelayMs{DelayMs: milliseconds(delay)}
		}
		result.Outcome = &pb.JobResult_Failed{Failed: failed}
	}
	return result
}
