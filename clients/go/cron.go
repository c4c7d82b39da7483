package tidemark

import (
	"context"
	"time"

	"google.golang.org/protobuf/proto"

	pb "tidemark/v1"
)

// CronOptions configures [Queue.Cron].
type CronOptions struct {
	// TimeZone is an IANA name, such as "Europe/Berlin". The default is UTC.
	TimeZone string
	// Job has the options of each job, without ID, Revision, Delay, At and Debounce. With a Key, a run waits until
	// the previous one has ended.
	Job AddOptions
}

// Cron is a schedule that adds a job to its queue again and again.
type Cron struct {
	Name, Expression, TimeZone string
	// NextAt is when the next job is added.
	NextAt time.Time
}

// Cron makes the brokers add a job each time an expression such as "0 7 * * MON-FRI" matches, also while no
// application runs. It replaces the schedule with the same name, so every instance can call it at its start.
//
// It returns the next time, or [ErrInvalidRequest] if the expression is invalid or never matches. The brokers add
// these jobs, so they do not pass the middleware. It needs brokers of version 0.2.0.
func (q *Queue[T]) Cron(ctx context.Context, name, expression string, data T, options *CronOptions) (time.Time, error) {
	o := orZero(options)
	job, err := q.newJob(data, o.Job)
	if err != nil {
		return time.Time{}, err
	}
	request := &pb.PutRecurringJobRequest{Queue: q.fullName, Name: name, Cron: expression, TimeZone: o.TimeZone, Job: job}
	response := &pb.PutRecurringJobResponse{}
	ctx, cancel := q.client.withSendTimeout(ctx)
	defer cancel()
	put := func() error {
		return q.client.callCron(ctx, pb.QueueService_PutRecurringJob_FullMethodName, request, response)
	}
	if err := withDeclared(ctx, put, q.declaration); err != nil {
		return time.Time{}, err
	}
	return time.UnixMilli(response.NextAtMs), nil
}

// RemoveCron removes a schedule, and reports whether it has found one with this name. Its jobs so far remain.
func (q *Queue[T]) RemoveCron(ctx context.Context, name string) (bool, error) {
	request, response := &pb.DeleteRecurringJobRequest{Queue: q.fullName, Name: name}, &pb.DeleteRecurringJobResponse{}
	err := q.client.callCron(ctx, pb.QueueService_DeleteRecurringJob_FullMethodName, request, response)
	return response.Found, err
}

// Crons returns the schedules of the queue, by name.
func (q *Queue[T]) Crons(ctx context.Context) (crons []Cron, _ error) {
	for after := ""; ; after = crons[len(crons)-1].Name {
		request, response := &pb.ListRecurringJobsRequest{Queue: q.fullName, After: after}, &pb.ListRecurringJobsResponse{}
		if err := q.client.callCron(ctx, pb.QueueService_ListRecurringJobs_FullMethodName, request, response); err != nil {
			return nil, err
		}
		if len(response.Schedules) == 0 {
			return crons, nil
		}
		for _, schedule := range response.Schedules {
			crons = append(crons, Cron{schedule.Name, schedule.Cron, schedule.TimeZone, time.UnixMilli(schedule.NextAtMs)})
		}
	}
}

func (c *Client) callCron(ctx context.Context, method string, request, response proto.Message) error {
	return c.invokeWithTimeout(ctx, call{method: method, request: request, response: response, firstAttempt: longAttempt, since: "0.2.0"})
}
