// A worker runs each attempt of a job on a goroutine of its own. That goroutine or its watchdog gives the worker's
// loop exactly one outcome.

package tidemark

import (
	"cmp"
	"context"
	"errors"
	"time"

	pb "tidemark/v1"
)

var (
	errCutOff       = errors.New("tidemark: no broker has responded, so another worker may get the job")
	errAlreadyEnded = errors.New("tidemark: the attempt had already ended, so its result may or may not be stored")
)

// A jobHandler hides the type of the data. The observers wait for the follow-ups of the completion.
type jobHandler func(context.Context, *pb.DeliveredJob, *jobReport) (*pb.CompleteJob, observers, error)

type jobOutcome struct {
	result   *pb.JobResult
	watching observers
}

// A heldJob is running, or has a result that the broker has not confirmed.
type heldJob struct {
	id         string
	cancel     context.CancelCauseFunc
	watchdog   watchdog
	report     jobReport
	jobOutcome // Its result is nil while the job runs.
}

func (w *worker) start(delivered *pb.DeliveredJob) {
	ctx, cancel := context.WithCancelCause(w.shutdown.handlers)
	job := &heldJob{id: delivered.Id, cancel: cancel, report: jobReport{deliveryID: delivered.DeliveryId, changed: w.reported}}
	w.jobs[string(delivered.DeliveryId)] = job
	w.running++
	if !w.shutdown.takesWork() {
		w.finish(jobOutcome{result: jobResult(delivered.DeliveryId, nil, Postpone(0))})
		return
	}
	limit := cmp.Or(time.Duration(delivered.TimeoutMs)*time.Millisecond, w.defaultLimit)
	ctx, stopLimit := context.WithTimeoutCause(ctx, limit, errTimeLimit)
	job.watchdog.start(w.shutdown.monitor, limit, func() {
		w.log.Error("tidemark: a handler has ignored the end of its job, and is abandoned", "job", job.id, "reason", context.Cause(ctx))
		w.conclude(ctx, delivered, nil, nil, errAbandoned)
	})
	job.watchdog.beginCall()
	go func() {
		defer stopLimit()
		w.runHandler(ctx, delivered, job)
	}()
}

func (w *worker) runHandler(ctx context.Context, delivered *pb.DeliveredJob, job *heldJob) {
	var completed *pb.CompleteJob
	var watching observers
	err := errGoexit
	defer func() {
		if job.watchdog.endCall() {
			job.watchdog.stop()
			w.conclude(ctx, delivered, completed, watching, err)
		} else {
			watching.report(errAbandoned)
			w.returned.notify()
		}
	}()
	completed, watching, err = w.handle(ctx, delivered, &job.report)
}

// conclude passes the outcome of an attempt to the loop. A handler whose context has ended may have returned early,
// so its own outcome does not count: the attempt has failed at its time limit, and is otherwise given back.
func (w *worker) conclude(ctx context.Context, delivered *pb.DeliveredJob, completed *pb.CompleteJob, watching observers, err error) {
	if cause := context.Cause(ctx); cause != nil {
		if watching, err = watching.unless(cause), cause; cause != errTimeLimit {
			err = Postpone(0)
		}
	}
	result := jobResult(delivered.DeliveryId, completed, err)
	if postponed := (postponeError{}); result.GetFailed() != nil {
		w.log.Warn("tidemark: a job has failed", failureAttributes(err, "job", delivered.Id, "attempt", delivered.Attempt)...)
	} else if result.GetReleased() != nil && errors.As(err, &postponed) && postponed.cause != nil {
		w.log.Warn("tidemark: a job is postponed", "job", delivered.Id, "delay", postponed.delay, "error", err)
	}
	select {
	case w.finished <- jobOutcome{result, watching}:
	case <-w.stopped:
		watching.report(errDiscarded)
	}
}
