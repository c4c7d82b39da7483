package tidemark

import (
	"context"
	"errors"
	"math"
	"runtime"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"

	pb "tidemark/v1"
)

func (w *world) startWorker(handler func(context.Context, *Job[int]) (any, error)) (*fakeCall, chan error) {
	done := background(func() error { return w.queue.Process(w.ctx, handler, &WorkerOptions{Concurrency: 2}) })
	call := w.accept("ProcessJobs")
	call.expect(`start {queue: "q" slots: 2}`)
	call.respond(`started {resume_token: "token"}`)
	return call, done
}

func (s steps) handleJob(ctx context.Context, job *Job[int]) (any, error) {
	return nil, s.handle(ctx, job.ID)
}

func (c *fakeCall) deliverJob(id string) {
	c.respond(`job {id: "` + id + `" delivery_id: "` + id + `"}`)
}

func (c *fakeCall) confirmResult(id, outcome string) {
	c.world.Helper()
	c.expect(`update {results {delivery_id: "` + id + `" ` + outcome + `}}`)
	c.respond(`confirmed {results {delivery_id: "` + id + `"}}`)
}

func TestEachOutcomeOfAHandlerAffectsOnlyItsJob(t *testing.T) {
	simulate(t, func(w *world) {
		handlers := make(chan func() (any, error), 1)
		call, _ := w.startWorker(func(context.Context, *Job[int]) (any, error) { return (<-handlers)() })
		check := func(outcome string, handler func() (any, error)) {
			w.Helper()
			handlers <- handler
			call.deliverJob("a")
			call.confirmResult("a", outcome)
		}
		check(`completed {value: '"<"'}`, func() (any, error) { return "<", nil })
		check(`failed {error: "a?"}`, func() (any, error) { return nil, errors.New("a\xff") })
		check(`failed {error: "panic: no"}`, func() (any, error) { panic("no") })
		check(`failed {}`, func() (any, error) { runtime.Goexit(); return nil, nil })
		check(`failed {}`, func() (any, error) { return nil, (*Error)(nil) })
		check(`failed {delay_ms: 1000}`, func() (any, error) { return nil, RetryAfter(time.Second, nil) })
		check(`released {delay_ms: 1000}`, func() (any, error) { return nil, Postpone(time.Second) })
		check(`failed {unrecoverable: true}`, func() (any, error) { return math.NaN(), nil })
		check(`failed {unrecoverable: true}`, func() (any, error) { return strings.Repeat("x", maxResultBytes), nil })
		call.respond(`job {delivery_id: "a" data: "no JSON"}`)
		call.confirmResult("a", `failed {unrecoverable: true}`)
	})
}

func TestAWorkerKeepsItsJobsAndResultsThroughAResume(t *testing.T) {
	simulate(t, func(w *world) {
		handler := make(steps, 2)
		call, _ := w.startWorker(handler.handleJob)
		call.deliverJob("a")
		call.deliverJob("b")
		handler.expect(w, "a").finish(nil)
		call.host.isFrozen.Store(true)
		call = w.accept("ProcessJobs")
		request := call.expect(`start {resume {resume_token: "token" stream_number: 2}}`)
		equal(w, len(request.(*pb.ProcessJobsRequest).GetStart().Resume.DeliveryIds), 2)
		call.confirmResult("a", `completed {}`)
		is(w, handler.expect(w, "b").ctx.Err(), nil)
		call.respond(`lost {delivery_id: "b"}`)
		call.confirmResult("b", `released {}`)
	})
}

func TestAStoppingWorkerFinishesItsJobsAndReleasesNewOnes(t *testing.T) {
	simulate(t, func(w *world) {
		handler := make(steps, 2)
		call, done := w.startWorker(handler.handleJob)
		call.deliverJob("a")
		w.stop()
		call.expect(`update {slots: 0}`)
		call.deliverJob("b")
		call.confirmResult("b", `released {}`)
		handler.expect(w, "a").finish(nil)
		call.confirmResult("a", `completed {}`)
		call.expectHalfClose()
		is(w, next(w, done), nil)
	})
}

func TestOnlyTheLatestProgressIsSent(t *testing.T) {
	simulate(t, func(w *world) {
		call, _ := w.startWorker(func(_ context.Context, job *Job[int]) (any, error) {
			for done := range 100 {
				job.Progress(done)
			}
			time.Sleep(time.Second)
			job.Log("last")
			return nil, nil
		})
		call.deliverJob("a")
		call.expect(`update {reports {progress: "99"}}`)
		call.expect(`update {reports {logs: "last"}}`)
		call.confirmResult("a", `completed {}`)
	})
}

func TestFollowUpsThatWouldEndTheStreamFailOnlyTheirJob(t *testing.T) {
	simulate(t, func(w *world) {
		headers := map[string]Headers{"many": make(Headers, 1<<16), "large": {{Value: make([]byte, 16<<20)}}}
		call, _ := w.startWorker(func(_ context.Context, job *Job[int]) (any, error) {
			return nil, w.queue.AddIn(job.Transaction, 1, &AddOptions{Headers: headers[job.ID]})
		})
		for id := range headers {
			call.deliverJob(id)
			call.confirmResult(id, `failed {unrecoverable: true}`)
		}
	})
}

func TestAQueueIsDeclaredAgainAfterAWorkerHasSeenItsDeletion(t *testing.T) {
	simulate(t, func(w *world) {
		queue := NewQueue[int](w.client, "q", &QueueOptions{MaxActive: 1})
		for range 2 {
			done := background(func() error { return queue.Process(w.ctx, nil, nil) })
			w.accept("DeclareQueue").succeed(``)
			w.accept("ProcessJobs").fail(codes.NotFound, "UNKNOWN_TOPIC_OR_PARTITION")
			is(w, next(w, done), ErrNotFound)
		}
	})
}

func TestACutOffWorkerStopsItsJobsWithinTheHold(t *testing.T) {
	simulate(t, func(w *world) {
		handler := make(steps, 2)
		call, _ := w.startWorker(handler.handleJob)
		call.respond(`started {resume_token: "token" hold_ms: 8000}`)
		call.deliverJob("a")
		running := handler.expect(w, "a")
		time.Sleep(time.Minute)
		call.respond(`heartbeat {}`)
		heardAt := time.Now()
		call.interrupt()
		call = w.accept("ProcessJobs") // Its heartbeats do not count, because it has not started.
		call.expect(`start {request_hold: true}`)
		next(w, running.ctx.Done())
		equal(w, time.Since(heardAt), 8*time.Second)
		call.confirmResult("a", `released {}`)
	})
}

func TestAStuckJobFreesItsSlotAtItsOwnTimeLimit(t *testing.T) {
	simulate(t, func(w *world) {
		handler := make(steps, 2)
		call, _ := w.startWorker(func(_ context.Context, job *Job[int]) (any, error) { return handler.handleJob(w.ctx, job) })
		call.respond(`started {hold_ms: 8000}`)
		began := time.Now()
		call.respond(`job {id: "a" delivery_id: "a" timeout_ms: 5000}`)
		call.confirmResult("a", `failed {}`)
		equal(w, time.Since(began), 5*time.Second+abandonGrace)
		equal(w, w.client.Workers()[0].Abandoned, 1)
		handler.expect(w, "a").finish(nil)
		equal(w, []int{w.client.Workers()[0].Abandoned, len(call.requests)}, []int{0, 0})
	})
}
