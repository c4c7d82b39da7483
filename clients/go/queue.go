package tidemark

import (
	"cmp"
	"context"
	"time"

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

// Queue holds jobs whose data has the type T. Each job goes to one worker at a time. [NewQueue] returns one.
type Queue[T any] struct {
	client *Client
	name   string
	codec  Codec
	*declaration
	// forFlows also creates a queue without options, which the brokers do only for single jobs and workers.
	forFlows *declaration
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
	mistake := cmp.Or(requireUnit("Backoff", o.Backoff), requireUnit("DeduplicationWindow", o.DeduplicationWindow))
	declaration := newDeclaration(fullName, func(ctx context.Context) error {
		if mistake != nil {
			return mistake
		}
		return client.invoke(ctx, call{
			method: pb.AdminService_DeclareQueue_FullMethodName, firstAttempt: longAttempt,
			response: &pb.DeclareQueueResponse{},
			request: &pb.DeclareQueueRequest{
				Queue: fullName, Options: declared, ProcessAgeMs: time.Since(processStart).Milliseconds(),
				PartitionCount: clamp32(o.Partitions), ReplicationFactor: clamp32(o.ReplicationFactor),
			},
		})
	})
	q := &Queue[T]{client, name, o.Codec, declaration, declaration}
	if mistake == nil && proto.Size(declared) == 0 && o.Partitions == 0 && o.ReplicationFactor == 0 {
		// The brokers create such a queue by themselves.
		q.declaration = newDeclaration(fullName, declaration.create)
		q.exists.Store(true)
	}
	return q
}

// Name returns the queue's name, without the client's namespace.
func (q *Queue[T]) Name() string { return q.name }

// Encode returns the bytes that the queue's codec would store for the data.
func (q *Queue[T]) Encode(data T) ([]byte, error) { return encode(q.codec, data) }

// Create creates the queue now unless it exists, and stores its options.
func (q *Queue[T]) Create(ctx context.Context) error {
	ctx, cancel := q.client.withSendTimeout(ctx)
	defer cancel()
	return q.create(ctx)
}
