// The commands for a queue.

package main

import (
	"errors"
	"fmt"
	"sync"

	"tidemark"
)

func (c command) addOptions() *tidemark.AddOptions {
	return &tidemark.AddOptions{
		ID: c.Job, Key: c.Key, Headers: c.headers(), Delay: c.DelayMs.duration(), Debounce: c.DebounceMs.duration(),
	}
}

func (c command) flow() tidemark.FlowJob {
	options := &tidemark.FlowOptions{Job: *c.addOptions(), Optional: c.Optional}
	return queue(c.Queue).FlowJob(c.Data.value, options, each(c.Children, command.flow)...)
}

func addConcurrently(jobs *tidemark.Queue[any], records []command) []any {
	outcomes := make([]any, len(records))
	var adds sync.WaitGroup
	for at, job := range records {
		adds.Go(func() {
			added, err := jobs.Add(ctx, job.Data.value, job.addOptions())
			if outcomes[at] = added.ID; err != nil {
				outcomes[at] = describe(err)
			}
		})
	}
	adds.Wait()
	return outcomes
}

func describeJob(job *tidemark.JobInfo[any]) object {
	return object{"id": job.ID, "state": job.State, "data": convert(job.Data, tagged)}
}

func (c command) runOnQueue(jobs *tidemark.Queue[any]) (any, error) {
	switch c.Operation {
	case "add":
		added, err := jobs.Add(ctx, c.Data.value, c.addOptions())
		return added.ID, err
	case "addMany":
		added, err := jobs.AddMany(ctx, each(c.Records, func(job command) tidemark.NewJob[any] {
			return tidemark.NewJob[any]{Data: job.Data.value, Options: *job.addOptions()}
		}))
		return each(added, func(job tidemark.AddResult) object {
			return object{"id": job.ID, "isDuplicate": job.Duplicate}
		}), err
	case "addConcurrently":
		return addConcurrently(jobs, c.Records), nil
	case "wait":
		ctx, cancel := c.limited()
		defer cancel()
		var result any
		err := jobs.Wait(ctx, c.Job, &result)
		return convert(result, tagged), err
	case "find":
		job, err := jobs.Find(ctx, c.Argument)
		if errors.Is(err, tidemark.ErrNotFound) {
			return nil, nil
		} else if err != nil {
			return nil, err
		}
		found := describeJob(job)
		found["result"] = job.Result
		return found, nil
	case "cancel":
		return jobs.Cancel(ctx, c.Argument)
	case "runNow":
		return jobs.RunNow(ctx, c.Argument)
	case "list":
		listed := []object{}
		for job, err := range jobs.List(ctx, tidemark.JobState(c.Argument)) {
			if err != nil {
				return nil, err
			}
			listed = append(listed, describeJob(job))
		}
		return listed, nil
	case "counts":
		n, err := jobs.Counts(ctx)
		return object{"waiting": n.Waiting, "delayed": n.Delayed, "active": n.Active, "retrying": n.Retrying, "dead": n.Dead}, err
	case "resend":
		return jobs.Resend(ctx, c.Argument)
	case "discard":
		return jobs.Discard(ctx, c.Argument)
	case "resendAll":
		return jobs.ResendAll(ctx)
	case "discardAll":
		return jobs.DiscardAll(ctx)
	case "cron":
		due, err := jobs.Cron(ctx, c.Argument, c.Expression, c.Data.value, &tidemark.CronOptions{TimeZone: c.TimeZone})
		return due.UnixMilli(), err
	case "removeCron":
		return jobs.RemoveCron(ctx, c.Argument)
	case "crons":
		crons, err := jobs.Crons(ctx)
		return each(crons, func(cron tidemark.Cron) object {
			return object{"name": cron.Name, "expression": cron.Expression, "timeZone": cron.TimeZone}
		}), err
	}
	return nil, fmt.Errorf("unknown operation %s", c.Operation)
}
