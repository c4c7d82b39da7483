package tidemark

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/codes"

	pb "tidemark/v1"
)

func (w *world) add(ctx context.Context, id string) chan error {
	defer synctest.Wait()
	return background(func() error { return errorOf(w.queue.Add(ctx, 1, &AddOptions{ID: id})) })
}

func (w *world) acceptAdd(jobs string) (*fakeCall, *pb.AddJobsRequest) {
	w.Helper()
	call := w.accept("AddJobs")
	return call, call.expect(jobs).(*pb.AddJobsRequest)
}

func TestConcurrentAddsShareACallButNoOutcome(t *testing.T) {
	simulate(t, func(w *world) {
		began := time.Now()
		early, cancelEarly := context.WithCancel(w.ctx)
		late, cancelLate := context.WithCancel(w.ctx)
		w.add(w.ctx, "lone")
		first, _ := w.acceptAdd(`jobs {id: "lone"}`)
		unsent, sent, bad, good := w.add(early, "unsent"), w.add(late, "sent"), w.add(w.ctx, "bad"), w.add(w.ctx, "good")
		cancelEarly()
		first.succeed(`results {}`)
		shared, _ := w.acceptAdd(`jobs {id: "sent"} jobs {id: "bad"} jobs {id: "good"}`)
		equal(w, time.Since(began), 0)
		cancelLate()
		shared.fail(codes.InvalidArgument, "INVALID_REQUEST")
		for _, jobs := range []string{`jobs {id: "sent"}`, `jobs {id: "bad"} jobs {id: "good"}`, `jobs {id: "bad"}`} {
			call, _ := w.acceptAdd(jobs)
			call.fail(codes.InvalidArgument, "INVALID_REQUEST")
		}
		last, _ := w.acceptAdd(`jobs {id: "good"}`)
		last.succeed(`results {}`)
		is(w, next(w, unsent), context.Canceled)
		is(w, next(w, sent), context.Canceled)
		is(w, next(w, bad), ErrInvalidRequest)
		is(w, next(w, good), nil)
	})
}

func TestASlowAddDelaysTheNextOnlyBriefly(t *testing.T) {
	simulate(t, func(w *world) {
		began := time.Now()
		w.add(w.ctx, "slow")
		w.add(w.ctx, "next")
		w.acceptAdd(`jobs {id: "slow"}`)
		w.acceptAdd(`jobs {id: "next"}`)
		equal(w, time.Since(began), maxAddWait)
	})
}

func TestARepeatedAddHasItsRetryIDAndAgeAndStopsWhenItIsRefused(t *testing.T) {
	simulate(t, func(w *world) {
		added := w.add(w.ctx, "x")
		call, first := w.acceptAdd(``)
		call.fail(codes.ResourceExhausted, "THROTTLING_QUOTA_EXCEEDED")
		call, second := w.acceptAdd(``)
		synctest.Wait() // The broker's last frames arrive during the call, which is the case that takes longest.
		began := time.Now()
		call.host.isFrozen.Store(true)
		call, third := w.acceptAdd(`jobs {retry_id: "` + first.Jobs[0].RetryId + `"}`)
		equal(w, []int64{second.RetryAgeMs, third.RetryAgeMs / 1000}, []int64{0, 2})
		within(w, began, 2700*time.Millisecond)
		call.succeed(`results {error {name: "REQUEST_TIMED_OUT"}}`)
		is(w, next(w, added), ErrUnavailable)
	})
}

func TestAnOldBrokerGetsNoRetryIDWithAnID(t *testing.T) {
	simulate(t, func(w *world) {
		added := background(func() error {
			return errorOf(w.queue.AddMany(w.ctx, []NewJob[int]{{Options: AddOptions{ID: "x"}}, {Options: AddOptions{Key: "\xff"}}, {}}))
		})
		call, _ := w.acceptAdd(`jobs {id: "x"} jobs {}`)
		call.succeed(`results {error {name: "INVALID_REQUEST" message: "retry_id is not needed"}} results {}`)
		call, request := w.acceptAdd(`jobs {id: "x"}`)
		equal(w, request.Jobs[0].RetryId, "")
		call.succeed(`results {}`)
		var failed *AddManyError
		equal(w, errors.As(next(w, added), &failed), true)
		equal(w, []bool{failed.Errors[0] == nil, failed.Errors[1] == nil, failed.Errors[2] == nil}, []bool{true, false, true})
	})
}
