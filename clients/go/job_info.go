package tidemark

import (
	"encoding/json"
	"time"

	pb "tidemark/v1"
)

// JobState is a stage in the life of a job.
type JobState string

const (
	// JobWaiting means that the job is due, and has had no attempt.
	JobWaiting JobState = "waiting"
	// JobDelayed means that the job is not due yet.
	JobDelayed JobState = "delayed"
	// JobActive means that a worker has the job.
	JobActive JobState = "active"
	// JobRetrying means that an attempt has failed, and the job waits for its backoff or for a worker.
	JobRetrying JobState = "retrying"
	// JobDead means that the job has failed for good, and was neither resent nor discarded.
	JobDead JobState = "dead"
	// JobCompleted means that the job has succeeded.
	JobCompleted JobState = "completed"
	// JobCancelled means that the job was cancelled, drained or discarded. Such jobs cannot be listed.
	JobCancelled JobState = "cancelled"
	// JobWaitingChildren means that the job is a parent in a flow, and some of its children have not ended.
	JobWaitingChildren JobState = "waiting-children"
)

// jobStates is indexed by the numbers of [pb.QueueJobState].
var jobStates = []JobState{
	pb.QueueJobState_QUEUE_JOB_STATE_WAITING:          JobWaiting,
	pb.QueueJobState_QUEUE_JOB_STATE_DELAYED:          JobDelayed,
	pb.QueueJobState_QUEUE_JOB_STATE_ACTIVE:           JobActive,
	pb.QueueJobState_QUEUE_JOB_STATE_RETRYING:         JobRetrying,
	pb.QueueJobState_QUEUE_JOB_STATE_DEAD:             JobDead,
	pb.QueueJobState_QUEUE_JOB_STATE_COMPLETED:        JobCompleted,
	pb.QueueJobState_QUEUE_JOB_STATE_CANCELLED:        JobCancelled,
	pb.QueueJobState_QUEUE_JOB_STATE_WAITING_CHILDREN: JobWaitingChildren,
}

// JobInfo describes a stored job. A time is zero if it does not apply or is unknown.
type JobInfo[T any] struct {
	// Data is zero in a list of completed jobs.
	Data T
	// These fields have the values of [Job].
	ID, Key, Name, Topic string
	Revision             int
	Headers              Headers
	// Reference identifies the job for the stubs of [Client.QueueService].
	Reference string
	State     JobState
	// Attempts includes a running attempt.
	Attempts  int
	LastError string
	// Result is the JSON that the handler has returned, or nil.
	Result json.RawMessage
	// DueAt is when a delayed or retrying job is due. StartedAt is the start of its last finished attempt.
	DueAt, AddedAt, StartedAt, FinishedAt time.Time

	// Only [Queue.Find] sets these fields. Failures has the last 100, the oldest first.
	Progress json.RawMessage
	Logs     []string
	Failures []JobFailure
}

// JobFailure is a failed attempt of a job.
type JobFailure struct {
	// Attempt counts from 1.
	Attempt              int
	Error, Stack, Worker string
	FailedAt             time.Time
}

// infoOf returns the job even if its data cannot be decoded.
func (q *Queue[T]) infoOf(job *pb.JobInfo) (*JobInfo[T], error) {
	info := &JobInfo[T]{
		ID: job.Id, Key: job.Key, Name: job.Name, Topic: q.client.options.shortName(job.Topic),
		Revision: int(job.Revision), Headers: headersOf(job.Headers), Reference: job.Reference,
		Attempts: int(job.Attempts), LastError: job.LastError, Result: job.Result, Progress: job.Progress, Logs: job.Logs,
		DueAt: timeOf(job.DueAtMs), AddedAt: timeOf(job.AddedAtMs), StartedAt: timeOf(job.StartedAtMs), FinishedAt: timeOf(job.FinishedAtMs),
	}
	if uint(job.State) < uint(len(jobStates)) { // A later version may add states.
		info.State = jobStates[job.State]
	}
	for _, failure := range job.Failures {
		info.Failures = append(info.Failures, JobFailure{int(failure.Attempt), failure.Error, failure.Stack, failure.Worker, time.UnixMilli(failure.FailedAtMs)})
	}
	return info, decode(q.codec, job.Data, &info.Data)
}

func timeOf(unixMs *int64) time.Time {
	if unixMs == nil {
		return time.Time{}
	}
	return time.UnixMilli(*unixMs)
}
