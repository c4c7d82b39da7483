package tidemark

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/encoding/prototext"

	pb "tidemark/v1"
)

// startCountingConsumer has a broker that counts attempts, and a handler that ignores its context.
func (w *world) startCountingConsumer(group string, options *ProcessOptions) (steps, *fakeCall) {
	handler := make(steps, 200)
	w.Cleanup(w.stop)
	go w.topic.Process(w.ctx, group, func(_ context.Context, record *Record[[]byte]) error {
		return handler.handle(w.ctx, fmt.Sprintf("%s #%d", record.Data, record.Attempt))
	}, options)
	return handler, w.acceptCountingConsumer(``)
}

func (w *world) acceptCountingConsumer(join string) *fakeCall {
	w.Helper()
	call := w.accept("ConsumeRecords")
	call.expect(`join {count_attempts: true ` + join + `}`)
	call.respond(`joined {resume_token: "token" counts_attempts: true}`)
	return call
}

func (c *fakeCall) storeReport(text string) {
	c.world.Helper()
	report := c.expect(`attempt {` + text + `}`).(*pb.ConsumeRecordsRequest).GetAttempt()
	c.respond(`attempt_stored {`, prototext.Format(report), `}`)
}

func TestAFailureIsReportedAfterEarlierRecordsAndAgainAfterAResume(t *testing.T) {
	simulate(t, func(w *world) {
		handler, call := w.startCountingConsumer("g", nil)
		call.deliver("1:0 1:1")
		handler.expect(w, "1:0 #1").finish(nil)
		handler.expect(w, "1:1 #1").finish(errors.New("no"))
		call.confirm("1:0")
		call.expect(`attempt {delivery_id: "1:1"}`)
		call.interrupt()
		call = w.acceptCountingConsumer(`held_delivery_ids: "1:1"`)
		call.storeReport(`delivery_id: "1:1" attempt: 1 failed {delay_ms: 10000}`)
		handler.expect(w, "1:1 #2")
	})
}

func TestASuspectRunsAloneInItsClientUntilItsAcknowledgementIsStored(t *testing.T) {
	simulate(t, func(w *world) {
		other, otherCall := w.startCountingConsumer("other", nil)
		handler, call := w.startCountingConsumer("g", nil)
		otherCall.deliver("1:0")
		call.deliver("2:0", "suspect: true used_attempts: 1")
		otherCall.deliver("3:0")
		equal(w, len(call.requests), 0)
		other.expect(w, "1:0 #1").finish(nil)
		equal(w, len(handler), 0)
		call.storeReport(`attempt: 2 begun {}`)
		handler.expect(w, "2:0 #2").finish(nil)
		equal(w, len(other), 0)
		call.confirm("2:0")
		other.expect(w, "3:0 #1")
	})
}

func TestSuspectsWaitOnlyOnceForASlowHandlerAndAreThenNotCounted(t *testing.T) {
	simulate(t, func(w *world) {
		handler, call := w.startCountingConsumer("g", nil)
		call.deliver("1:0")
		handler.expect(w, "1:0 #1")
		began := time.Now()
		call.deliver("2:0 2:1", "suspect: true")
		handler.expect(w, "2:0 #1").finish(nil)
		handler.expect(w, "2:1 #1").finish(nil)
		equal(w, time.Since(began), suspectPatience)
		call.expect(`acknowledge {}`)
	})
}

func TestASlowSuspectStaysAloneOnlyInItsLastAttempt(t *testing.T) {
	for attempts, wait := range map[int]time.Duration{1: time.Minute, 2: suspectPatience} {
		simulate(t, func(w *world) {
			handler, call := w.startCountingConsumer("g", &ProcessOptions{Attempts: attempts})
			call.deliver("1:0", "suspect: true")
			call.storeReport(`attempt: 1 begun {}`)
			slow := handler.expect(w, "1:0 #1")
			call.deliver("2:0")
			time.Sleep(wait)
			synctest.Wait()
			equal(w, len(handler), attempts-1)
			slow.finish(nil)
			if attempts == 1 {
				call.confirm("1:0")
			}
			handler.expect(w, "2:0 #1")
		})
	}
}

func TestAStuckHandlerIsAbandonedUpToALimit(t *testing.T) {
	simulate(t, func(w *world) {
		handler, call := w.startCountingConsumer("g", &ProcessOptions{MaxProcessingTime: time.Second, Concurrency: 1})
		for partition := range maxAbandoned {
			is(w, w.client.Health(), nil)
			call.deliver(fmt.Sprintf("%d:0 %[1]d:1", partition))
			call.storeReport(`attempt: 1 timed_out {}`)
		}
		call.deliver("500:0")
		status := w.client.Workers()[0]
		equal(w, []any{len(handler), status.Running, status.Abandoned, status.Healthy()}, []any{maxAbandoned, 0, maxAbandoned, false})
		handler.expect(w, "0:0 #1").finish(nil)
		equal(w, []int{len(handler), len(call.requests)}, []int{maxAbandoned, 0})
		is(w, w.client.Health(), nil)
	})
}

func TestTheFailuresOfAPartitionEndWithItsAssignment(t *testing.T) {
	const assigned = `assigned {positions {topic: "t" partition: 1}}`
	for name, takeAway := range map[string]func(*world, *fakeCall) *fakeCall{
		"revoked": func(_ *world, call *fakeCall) *fakeCall {
			call.respond(`revoked {positions {topic: "t" partition: 1}}`)
			return call
		},
		"missing after a resume": func(w *world, call *fakeCall) *fakeCall {
			call.interrupt()
			call = w.acceptCountingConsumer(``)
			call.respond(`assigned {positions {topic: "t" partition: 2}}`)
			return call
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(w *world) {
				handler, call := w.startCountingConsumer("g", &ProcessOptions{Backoff: time.Hour})
				call.respond(assigned)
				call.deliver("1:0")
				handler.expect(w, "1:0 #1").finish(errors.New("no"))
				call.storeReport(`failed {}`)
				call = takeAway(w, call)
				call.respond(assigned)
				call.deliver("1:0")
				handler.expect(w, "1:0 #1")
			})
		})
	}
}

func TestAConsumerOutlastsAProviderOfExpiredTokens(t *testing.T) {
	simulate(t, func(w *world) {
		w.connect(ClientOptions{Plaintext: true, TokenProvider: func(context.Context) (string, error) { return "old", nil }})
		_, call := w.startCountingConsumer("g", nil)
		for range 5 {
			call.fail(codes.Unauthenticated, "SASL_AUTHENTICATION_FAILED")
			call = w.accept("ConsumeRecords")
		}
		equal(w, w.client.Workers()[0].State, WorkerReconnecting)
		is(w, w.client.Health(), ErrAuthentication)
		call.respond(`joined {}`)
		is(w, w.client.Health(), nil)
	})
}

func TestAFailedWorkerIsUnhealthyUntilItIsReplaced(t *testing.T) {
	simulate(t, func(w *world) {
		is(w, w.topic.Process(w.ctx, "g", nil, &ProcessOptions{Attempts: -1}), ErrInvalidRequest)
		is(w, w.client.Health(), ErrInvalidRequest)
		_, call := w.startCountingConsumer("g", nil)
		is(w, w.client.Health(), nil)
		w.stop()
		call.expectHalfClose()
		synctest.Wait()
		equal(w, w.client.Workers(), []WorkerStatus{{Group: "g", Topics: []string{"t"}, State: WorkerStopped}})
	})
}

func TestALostReportAlsoDropsTheRecordsBehindIt(t *testing.T) {
	simulate(t, func(w *world) {
		handler, call := w.startCountingConsumer("g", nil)
		call.deliver("1:0 1:1")
		handler.expect(w, "1:0 #1").finish(errors.New("no"))
		call.respond(`lost {delivery_ids: "1:0"}`)
		time.Sleep(time.Minute)
		equal(w, len(handler), 0)
	})
}
