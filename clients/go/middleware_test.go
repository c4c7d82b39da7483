package tidemark

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"google.golang.org/grpc/codes"
)

func TestMiddlewareLearnsTheOutcomeOfAFollowUpOnceAndOnlyWhenItIsKnown(t *testing.T) {
	simulate(t, func(w *world) {
		outcomes := make(chan error, 10)
		w.connect(ClientOptions{Middleware: []Middleware{{Send: func(context.Context, *Outgoing) (func(error), error) {
			return func(err error) { outcomes <- err }, nil
		}}}})
		errNo := errors.New("no")
		call, _ := w.startWorker(func(_ context.Context, job *Job[int]) (any, error) {
			if w.queue.AddIn(job.Transaction, 1, nil); job.ID == "panics" {
				panic("no")
			}
			return nil, map[string]error{"fails": errNo}[job.ID]
		})
		call.deliverJob("completes")
		equal(w, len(outcomes), 0)
		call.confirmResult("completes", `completed {}`)
		is(w, next(w, outcomes), nil)
		for id, expected := range map[string]error{"fails": errNo, "panics": errDiscarded} {
			call.deliverJob(id)
			call.confirmResult(id, `failed {}`)
			is(w, next(w, outcomes), expected)
		}

		go w.client.Transaction(w.ctx, func(tx *Transaction) error { return w.topic.SendIn(tx, nil, nil) })
		w.accept("CommitTransaction").fail(codes.PermissionDenied, "TOPIC_AUTHORIZATION_FAILED")
		is(w, next(w, outcomes), ErrPermissionDenied)
		synctest.Wait()
		equal(w, len(outcomes), 0)
	})
}
