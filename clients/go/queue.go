package tidemark

import (
	"context"
	"crypto/rand"
	"time"
	"unicode/utf8"

	"google.golang.org/protobuf/proto"

	pb "tidemark/v1"
)

// QueueOptions configures [NewQueue]. An option is stored if it differs from the last declared value, so a
// restart does not undo an operator's change. [Client.AdminService] can set the remaining options.
type QueueOptions struct {
	// Attempts is how often a job is started before it is dead, up to 100. The default is 5.
	Attempts int
	// Backoff is the delay after the first failure, and doubles up to an hour. The default is 10 seconds.
	Backoff time.Duration
	// Jitter shortens each backoff by a random part of up to this fraction, from 0 to 1.
	Jitter float64
	// MaxActive limits the running jobs of all workers. The default is no limit.
	MaxActive int
	// DeduplicationWindow is how long the ID of a job stays taken after it was added. The default is an hour.
	DeduplicationWindow time.Duration
	// Partitions and ReplicationFactor apply when the queue is created. The defaults are the cluster's.
	Partitions, ReplicationFactor int
	// Codec converts the data of jobs. Results and progress are always JSON.
	Codec Codec
}

// Queue holds jobs whose data has the type T.
type Queue[T any] struct {
	client *Client
	name   string
	codec  Codec
	*declaration
}

var processStart = time.Now()

// NewQueue returns a handle to a queue, which the first job or worker creates.
func NewQueue[T any](client *Client, name string, options *QueueOptions) *Queue[T] {
	o, fullName := orZero(options), client.options.fullName(name)
	declared := &pb.QueueOptions{
		Attempts: optional(clamp32(o.Attempts)), Jitter: optional(o.Jitter), MaxActive: optional(clamp32(o.MaxActive)),
		DeduplicationWindowMs: optional(o.DeduplicationWindow.Milliseconds()),
	}
	if o.Backoff != 0 {
		declared.Backoff = &pb.QueueBackoff{InitialMs: o.Backoff.Milliseconds()}
	}
	declaration := newDeclaration(fullName, func(ctx context.Context) error {
		return client.invoke(ctx, call{
			method: pb.AdminService_DeclareQueue_FullMethodName, firstAttempt: longAttempt,
			response: &pb.DeclareQueueResponse{},
			request: &pb.DeclareQueueRequest{
				Queue: fullName, Options: declared, ProcessAgeMs: time.Since(processStart).Milliseconds(),
				PartitionCount: clamp32(o.Partitions), ReplicationFactor: clamp32(o.ReplicationFactor),
			},
		})
	})
	// The brokers create a queue without options by themselves.
	declaration.exists.Store(proto.Size(declared) == 0 && o.Partitions == 0 && o.ReplicationFactor == 0)
	return &Queue[T]{client, name, o.Codec, declaration}
}

// Name returns the queue's name, without the client's namespace.
func (q *Queue[T]) Name() string { return q.name }

// Create creates the queue now unless it exists, and stores its options.
func (q *Queue[T]) Create(ctx context.Context) error {
	ctx, cancel := q.client.withSendTimeout(ctx)
	defer cancel()
	return q.create(ctx)
}

// AddOptions describes one job.
type AddOptions struct {
	// ID has up to 256 bytes. The job is dropped if one with this ID is unfinished, or was added within the
	// queue's DeduplicationWindow.
	ID string
	// Revision uses an ID again, if the earlier jobs with it have lower revisions and have ended.
	Revision int
	// Key makes the jobs that share it run one after the other.
	Key string
	// Name tells workers and operators what kind of job it is.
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
	// Duplicate means that the given ID was taken, by another job or by an earlier attempt of this call.
	Duplicate bool
	// Replaced means that a job with Debounce has replaced an earlier one.
	Replaced bool
}

func (q *Queue[T]) newJob(data T, o AddOptions) (job *pb.NewJob, err error) {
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
	job.Data, err = encode(q.codec, data)
	return job, err
}

// Add stores a job. While the queue is full or no broker is reachable, it waits until ctx ends or SendTimeout
// has passed. After [ErrUnavailable], the job may or may not be stored.
//
// If a broker fails during the call, Add continues on another one. The job is stored once, also without an ID.
func (q *Queue[T]) Add(ctx context.Context, data T, options *AddOptions) (AddResult, error) {
	job, err := q.newJob(data, orZero(options))
	if err != nil {
		return AddResult{}, err
	}
	if job.Id == "" {
		job.RetryId = rand.Text()
	}
	ctx, cancel := q.client.withSendTimeout(ctx)
	defer cancel()
	response := &pb.AddJobsResponse{}
	add := call{
		method: pb.QueueService_AddJobs_FullMethodName, firstAttempt: shortAttempt,
		request: &pb.AddJobsRequest{Queue: q.fullName, Jobs: []*pb.NewJob{job}}, response: response,
		check: func() error { return onlyItemError(response.Results) },
	}
	if err := withDeclared(ctx, func() error { return q.client.invoke(ctx, add) }, q.declaration); err != nil {
		return AddResult{}, err
	}
	result := response.Results[0]
	return AddResult{result.Id, result.Duplicate, result.Replaced}, nil
}

// AddIn adds a follow-up job to a [Job.Transaction], without waiting for a broker. Other transactions hold
// only records. After an error, the whole transaction fails.
func (q *Queue[T]) AddIn(tx *Transaction, data T, options *AddOptions) error {
	job, err := q.newJob(data, orZero(options))
	if !tx.belongsToJob {
		err = invalid("only the transaction of a job can add jobs; send a record to a topic that the queue is bound to")
	}
	followUp := &pb.FollowUpJob{Queue: q.fullName, Job: job}
	return tx.add(transactionContent{jobs: []*pb.FollowUpJob{followUp}, targets: []*declaration{q.declaration}, sizeBytes: proto.Size(followUp)}, err)
}
