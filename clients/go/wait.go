package tidemark

import (
	"context"
	"fmt"
	"time"

	pb "tidemark/v1"
)

// A program can wait for thousands of jobs, so these streams share connections.
const (
	// Behind a proxy, only the heartbeats show that the broker is alive. A result of 1 MiB has to arrive in this time.
	waitPatience = 10 * time.Second
	waitAttempt  = 24 * time.Hour
)

// JobFailedError says that an awaited job is dead or cancelled.
type JobFailedError struct {
	ID string
	// Cancelled is false for a dead job.
	Cancelled bool
	// Reason says why the job has ended, such as "expired".
	Reason string
	// LastError is the error of the last attempt, if there was one.
	LastError string
}

// Error returns the state of the job, and its cause.
func (e *JobFailedError) Error() string {
	if e.Cancelled {
		return fmt.Sprintf("job %s was cancelled (%s)", e.ID, e.Reason)
	}
	return fmt.Sprintf("job %s is dead (%s): %s", e.ID, e.Reason, e.LastError)
}

// Wait returns when a job or ctx has ended. It decodes the job's JSON into the value to which result points,
// unless result is nil. The error is a [JobFailedError] for a dead or cancelled job, and [ErrNotFound] for an unknown one.
func (q *Queue[T]) Wait(ctx context.Context, id string, result any) error {
	event, err := q.client.waitForJob(ctx, &pb.WaitForJobRequest{Queue: q.fullName, Id: id, Liveness: liveness(0)})
	switch {
	case err != nil:
		return err
	case event.Type != pb.QueueJobEventType_QUEUE_JOB_EVENT_TYPE_COMPLETED:
		return &JobFailedError{id, event.Type == pb.QueueJobEventType_QUEUE_JOB_EVENT_TYPE_CANCELLED, event.Reason, event.Error}
	case result == nil || len(event.Result) == 0:
		return nil
	}
	return unmarshalJSON(event.Result, result)
}

func (c *Client) waitForJob(ctx context.Context, request *pb.WaitForJobRequest) (event *pb.QueueJobEvent, _ error) {
	ctx, leave := c.calls.enter(ctx)
	defer leave()
	retrier := retrier{client: c, operation: "wait for a job of " + request.Queue}
	wait := func(ctx context.Context, conn *connection) error {
		ctx, cancel := context.WithCancelCause(ctx)
		defer cancel(nil)
		silence := time.AfterFunc(waitPatience, func() { cancel(errAttemptTimeout) })
		defer silence.Stop()
		stream, err := pb.NewQueueServiceClient(conn).WaitForJob(ctx, request)
		for err == nil && event == nil {
			response, err := stream.Recv()
			if err != nil {
				return conn.explain(ctx, err, stream.Trailer())
			}
			silence.Reset(waitPatience)
			retrier.reset()
			event = response.GetEnded()
		}
		return conn.explain(ctx, err, nil)
	}
	for sleep(ctx, retrier.delay) {
		err := c.attempt(ctx, waitAttempt, streamPatience+retrier.extraPatience(), wait)
		if err == nil || ctx.Err() == nil && !retrier.retries(err) {
			return event, err
		}
	}
	return nil, retrier.interrupted(ctx)
}
