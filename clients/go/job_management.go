// These calls look at and change the stored jobs of a queue. They treat a missing queue as empty, and retry until
// their context ends or SendTimeout has passed. After a retry, a result may leave out what the first attempt did.

package tidemark

import (
	"context"
	"errors"
	"iter"
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/proto"

	pb "tidemark/v1"
)

// repeatable makes a call whose repetition is harmless.
func (c *Client) repeatable(ctx context.Context, method string, request, response proto.Message) error {
	return c.invokeWithTimeout(ctx, call{method: method, request: request, response: response, firstAttempt: longAttempt})
}

// Find returns the unfinished job with an ID, or else the one that has ended last. The error is [ErrNotFound] if
// there is none, or if the queue no longer keeps it. If only the data cannot be decoded, it returns both the job
// and an error.
func (q *Queue[T]) Find(ctx context.Context, id string) (*JobInfo[T], error) {
	job, err := q.find(ctx, id)
	if err != nil {
		return nil, err
	}
	return q.infoOf(job)
}

func (q *Queue[T]) find(ctx context.Context, id string) (*pb.JobInfo, error) {
	request, response := &pb.FindJobRequest{Queue: q.fullName, Id: id, MaxMessageBytes: maxMessageBytes}, &pb.FindJobResponse{}
	err := q.client.repeatable(ctx, pb.QueueService_FindJob_FullMethodName, request, response)
	if err == nil && response.Job == nil {
		err = newError(codes.NotFound, "RESOURCE_NOT_FOUND", "the queue %s has no job with the ID %q", q.name, id)
	}
	return response.Job, err
}

// List yields the jobs in a state by partition, the oldest first. It loads them page by page.
//
// An error with a job means that its data cannot be decoded, and the loop may continue. An error without a job
// is the last element.
func (q *Queue[T]) List(ctx context.Context, state JobState) iter.Seq2[*JobInfo[T], error] {
	return func(yield func(*JobInfo[T], error) bool) {
		number := slices.Index(jobStates, state)
		if number <= 0 {
			yield(nil, invalid("the state %q is unknown; use a constant such as JobDead", state))
			return
		}
		for after := ""; ; {
			request := &pb.ListQueueJobsRequest{Queue: q.fullName, State: pb.QueueJobState(number), After: after, MaxMessageBytes: maxMessageBytes}
			response := &pb.ListQueueJobsResponse{}
			if err := q.client.repeatable(ctx, pb.QueueService_ListQueueJobs_FullMethodName, request, response); err != nil {
				yield(nil, err)
				return
			}
			if len(response.Jobs) == 0 {
				return
			}
			for _, job := range response.Jobs {
				if after = job.Reference; !yield(q.infoOf(job)) {
					return
				}
			}
		}
	}
}

// JobCounts has the number of jobs in each state that is not final, and of dead jobs.
type JobCounts struct {
	Waiting, Delayed, Active, Retrying, Dead, WaitingChildren int64
	// UpperBound means that Waiting or Dead may be too high, as while a new leader counts a large backlog.
	UpperBound bool
}

// Counts counts the jobs in each state. A missing queue is empty.
func (q *Queue[T]) Counts(ctx context.Context) (JobCounts, error) {
	counts := &pb.GetJobCountsResponse{}
	err := q.client.repeatable(ctx, pb.QueueService_GetJobCounts_FullMethodName, &pb.GetJobCountsRequest{Queue: q.fullName}, counts)
	return JobCounts{counts.Waiting, counts.Delayed, counts.Active, counts.Retrying, counts.Dead, counts.WaitingChildren, counts.UpperBound}, err
}

// CancelOutcome is the effect of [Queue.Cancel].
type CancelOutcome string

const (
	// Cancelled means that the job will not start again or complete, and that its ID is free.
	Cancelled CancelOutcome = "cancelled"
	// AlreadyFinished means that the job was already completed or dead.
	AlreadyFinished CancelOutcome = "finished"
	// NoSuchJob means that no job has the ID.
	NoSuchJob CancelOutcome = "not-found"
)

// Cancel cancels the unfinished job with an ID. If it is running, the context of its handler ends.
func (q *Queue[T]) Cancel(ctx context.Context, id string) (CancelOutcome, error) {
	request, response := &pb.CancelJobRequest{Queue: q.fullName, Id: id}, &pb.CancelJobResponse{}
	if err := q.client.repeatable(ctx, pb.QueueService_CancelJob_FullMethodName, request, response); err != nil {
		return "", err
	}
	switch response.Outcome {
	case pb.CancelOutcome_CANCEL_OUTCOME_CANCELLED:
		return Cancelled, nil
	case pb.CancelOutcome_CANCEL_OUTCOME_FINISHED:
		return AlreadyFinished, nil
	}
	return NoSuchJob, nil
}

// RunNow ends the delay or the backoff of a job. It returns false if no delayed or retrying job has the ID.
func (q *Queue[T]) RunNow(ctx context.Context, id string) (bool, error) {
	request, response := &pb.RunJobNowRequest{Queue: q.fullName, Id: id}, &pb.RunJobNowResponse{}
	err := q.client.repeatable(ctx, pb.QueueService_RunJobNow_FullMethodName, request, response)
	return response.Found, err
}

// Resend adds a dead job again, with new attempts. It returns false if the latest job with the ID is not dead.
func (q *Queue[T]) Resend(ctx context.Context, id string) (bool, error) {
	return q.withDeadJob(ctx, id, q.resend)
}

// ResendAll resends all jobs that are dead now, and returns their number. After [ErrUnavailable], it may have resent
// some of them. It does not retry then, because a job that has failed again meanwhile would run once more.
func (q *Queue[T]) ResendAll(ctx context.Context) (int64, error) { return q.resend(ctx, nil) }

// Discard removes a dead job. It returns false if the latest job with the ID is not dead.
func (q *Queue[T]) Discard(ctx context.Context, id string) (bool, error) {
	return q.withDeadJob(ctx, id, q.discard)
}

// DiscardAll removes all jobs that are dead now, and returns their number. After [ErrUnavailable], it may have
// removed some of them. It does not retry then, because that would also remove the jobs that have failed since.
func (q *Queue[T]) DiscardAll(ctx context.Context) (int64, error) { return q.discard(ctx, nil) }

func (q *Queue[T]) withDeadJob(ctx context.Context, id string, apply func(context.Context, []string) (int64, error)) (bool, error) {
	job, err := q.find(ctx, id)
	if err != nil && !errors.Is(err, ErrNotFound) {
		return false, err
	}
	if job.GetState() != pb.QueueJobState_QUEUE_JOB_STATE_DEAD {
		return false, nil
	}
	count, err := apply(ctx, []string{job.Reference})
	return count > 0, err
}

// resend and discard apply to all dead jobs if the references are nil.
func (q *Queue[T]) resend(ctx context.Context, references []string) (int64, error) {
	request, response := &pb.ResendJobsRequest{Queue: q.fullName, References: references, All: references == nil}, &pb.ResendJobsResponse{}
	err := q.client.invokeWithTimeout(ctx, call{
		method: pb.QueueService_ResendJobs_FullMethodName, request: request, response: response, firstAttempt: longAttempt, atMostOnce: request.All,
	})
	return response.Count, err
}

func (q *Queue[T]) discard(ctx context.Context, references []string) (int64, error) {
	request, response := &pb.DiscardJobsRequest{Queue: q.fullName, References: references, All: references == nil}, &pb.DiscardJobsResponse{}
	err := q.client.invokeWithTimeout(ctx, call{
		method: pb.QueueService_DiscardJobs_FullMethodName, request: request, response: response, firstAttempt: longAttempt, atMostOnce: request.All,
	})
	return response.Count, err
}
