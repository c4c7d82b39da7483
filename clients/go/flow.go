package tidemark

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"slices"

	pb "tidemark/v1"
)

// FlowOptions describes one job of a flow.
type FlowOptions struct {
	// Job has the options of [Queue.Add], without Debounce. A job with children cannot be delayed.
	Job AddOptions
	// Optional lets the parent run without this job's result if this job is dead or cancelled.
	Optional bool
	// FailParentOnFailure makes the parent dead if this job is dead. By default, the parent waits for a resend.
	FailParentOnFailure bool
}

// FlowJob is a job with its children, for [Client.AddFlow]. [Queue.FlowJob] returns one.
type FlowJob struct {
	queue    *declaration
	options  FlowOptions
	prepare  func(context.Context) (*pb.NewJob, observers, error)
	children []FlowJob
}

// FlowJob describes a job of this queue that runs after its children, which can belong to any queues.
func (q *Queue[T]) FlowJob(data T, options *FlowOptions, children ...FlowJob) FlowJob {
	o := orZero(options)
	prepare := func(ctx context.Context) (*pb.NewJob, observers, error) { return q.prepare(ctx, data, o.Job) }
	return FlowJob{q.forFlows, o, prepare, slices.Clone(children)}
}

// AddFlow stores a tree of jobs as a whole, with up to 4 MiB, and returns the result for its root. Nothing is added
// if the ID of the root is taken. It creates missing queues, and retries like [Queue.Add].
func (c *Client) AddFlow(ctx context.Context, root FlowJob) (result AddResult, err error) {
	var f flow
	if err = f.append(ctx, root, 0); err == nil {
		result, err = c.addFlow(ctx, f)
	}
	f.watching.report(err)
	return result, err
}

// A flow lists the jobs of a tree, each after its parent.
type flow struct {
	jobs     []*pb.FlowJob
	queues   []*declaration
	watching observers
}

func (f *flow) append(ctx context.Context, node FlowJob, parent int) error {
	if node.prepare == nil {
		return invalid("a FlowJob is empty; get each from Queue.FlowJob")
	}
	job, watching, err := node.prepare(ctx)
	if err != nil {
		return err
	}
	index := len(f.jobs)
	f.jobs = append(f.jobs, &pb.FlowJob{
		Queue: node.queue.fullName, Job: job, Parent: clamp32(parent),
		Optional: node.options.Optional, FailParentOnFailure: node.options.FailParentOnFailure,
	})
	if f.watching = append(f.watching, watching...); !slices.Contains(f.queues, node.queue) {
		f.queues = append(f.queues, node.queue)
	}
	for _, child := range node.children {
		if err := f.append(ctx, child, index); err != nil {
			return err
		}
	}
	return nil
}

func (c *Client) addFlow(ctx context.Context, f flow) (AddResult, error) {
	ctx, cancel := c.withSendTimeout(ctx)
	defer cancel()
	var age retryAge
	root, request, response := f.jobs[0].Job, &pb.AddFlowRequest{Jobs: f.jobs}, &pb.AddFlowResponse{}
	root.RetryId = rand.Text()
	add := func() error {
		return c.invoke(ctx, call{
			method: pb.QueueService_AddFlow_FullMethodName, firstAttempt: commitAttempt, request: request, response: response,
			prepare:  func() { request.RetryAgeMs = age.beginAttempt() },
			retrying: func(_ error, mayHaveEffect bool) { age.noteFailure(mayHaveEffect) },
		})
	}
	err := withDeclared(ctx, add, f.queues...)
	if refusesRetryID(err) {
		root.Id, root.RetryId = cmp.Or(root.Id, root.RetryId), ""
		err = withDeclared(ctx, add, f.queues...)
	}
	if err = cmp.Or(err, itemError(response.Error)); err != nil {
		return AddResult{}, age.explain(err)
	}
	return AddResult{ID: response.Id, Duplicate: response.Duplicate}, nil
}

// Child is a child of a job in a flow.
type Child struct {
	// Queue lacks the client's namespace.
	Queue, ID string
	// State is [JobCompleted], or for an optional child also [JobDead] or [JobCancelled].
	State    JobState
	Optional bool
	// Result is the JSON that the child's handler has returned, or nil.
	Result json.RawMessage
	// Reason says why the child is dead or cancelled.
	Reason string
}

var childStates = map[pb.ChildState]JobState{
	pb.ChildState_CHILD_STATE_COMPLETED: JobCompleted,
	pb.ChildState_CHILD_STATE_CANCELLED: JobCancelled,
	pb.ChildState_CHILD_STATE_DEAD:      JobDead,
	pb.ChildState_CHILD_STATE_PENDING:   JobWaiting,
}

// Children returns the children of the job with their results, in the order of the flow.
func (j *Job[T]) Children(ctx context.Context) (children []Child, _ error) {
	for q := j.queue; q != nil; {
		request, response := &pb.GetChildrenRequest{Queue: q.fullName, Id: j.ID, FromIndex: clamp32(len(children))}, &pb.GetChildrenResponse{}
		if err := q.client.repeatable(ctx, pb.QueueService_GetChildren_FullMethodName, request, response); err != nil {
			return nil, err
		}
		for _, child := range response.Children {
			children = append(children, Child{
				Queue: q.client.options.shortName(child.Queue), ID: child.Id, State: childStates[child.State],
				Optional: child.Optional, Result: child.Result, Reason: child.Reason,
			})
		}
		if len(response.Children) == 0 || len(children) >= int(response.Total) {
			break
		}
	}
	return children, nil
}
