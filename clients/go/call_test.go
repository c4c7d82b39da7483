package tidemark

import (
	"context"
	"errors"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"

	pb "tidemark/v1"
)

func (w *world) send() chan error {
	return background(func() error { return errorOf(w.topic.Send(w.ctx, []byte("v"), nil)) })
}

func TestSendLeavesAFrozenBrokerWithTheSameID(t *testing.T) {
	simulate(t, func(w *world) {
		began, sent := time.Now(), w.send()
		first := w.accept("ProduceRecords")
		id := first.expect(`acks: ACKS_ALL`).(*pb.ProduceRecordsRequest).Records[0].Id
		equal(w, len(id), 26)
		first.host.isFrozen.Store(true)
		w.client.brokers.turn.Add(2) // The next connection prefers the frozen broker again.
		second := w.accept("ProduceRecords")
		second.expect(`records {id: "` + id + `"}`)
		second.succeed(`receipts {}`)
		is(w, next(w, sent), nil)
		within(w, began, 2700*time.Millisecond)
	})
}

func TestImpatientCallersLeaveAFrozenBroker(t *testing.T) {
	simulate(t, func(w *world) {
		sent, first := w.send(), w.accept("ProduceRecords")
		first.succeed(`receipts {}`)
		is(w, next(w, sent), nil)
		time.Sleep(time.Second)
		first.host.isFrozen.Store(true)
		w.client.brokers.turn.Add(2) // It is the frozen broker's turn again, which would take 250 ms to skip.
		for began := time.Now(); len(w.calls) == 0; within(w, began, 600*time.Millisecond) {
			ctx, cancel := context.WithCancel(w.ctx)
			time.AfterFunc(100*time.Millisecond, cancel)
			is(w, errorOf(w.topic.Send(ctx, nil, nil)), context.Canceled)
		}
	})
}

func TestCallsLeaveAHostThatAStreamHasFoundDead(t *testing.T) {
	simulate(t, func(w *world) {
		sent, first := w.send(), w.accept("ProduceRecords")
		first.succeed(`receipts {}`)
		is(w, next(w, sent), nil)
		w.client.brokers.turn.Add(2)
		_, stream, _ := w.startConsumer(nil)
		equal(w, stream.host == first.host, true)
		first.host.isFrozen.Store(true)
		w.accept("ConsumeRecords")
		began := time.Now()
		w.send()
		w.accept("ProduceRecords")
		within(w, began, 0)
	})
}

func TestASlowTokenProviderServesImpatientCallers(t *testing.T) {
	simulate(t, func(w *world) {
		w.connect(ClientOptions{Plaintext: true, TokenProvider: func(ctx context.Context) (string, error) {
			sleep(ctx, 3*time.Second)
			return "token", ctx.Err()
		}})
		for began := time.Now(); len(w.calls) == 0; within(w, began, 4*time.Second) {
			ctx, cancel := context.WithTimeout(w.ctx, time.Second)
			w.topic.Send(ctx, nil, nil)
			cancel()
		}
	})
}

func TestSendObeysPushback(t *testing.T) {
	simulate(t, func(w *world) {
		w.send()
		first, began := w.accept("ProduceRecords"), time.Now()
		first.SetTrailer(metadata.Pairs("grpc-retry-pushback-ms", "7000"))
		first.fail(codes.ResourceExhausted, "THROTTLING_QUOTA_EXCEEDED")
		equal(w, w.accept("ProduceRecords").host == first.host, true)
		equal(w, time.Since(began), 7*time.Second)
	})
}

func TestErrorsHaveTheNameAndAdviceOfTheBroker(t *testing.T) {
	simulate(t, func(w *world) {
		sent := w.send()
		w.accept("ProduceRecords").fail(codes.PermissionDenied, "TOPIC_AUTHORIZATION_FAILED")
		err := next(w, sent)
		is(w, err, ErrPermissionDenied)
		equal(w, *detailsOf(err), Error{Name: "TOPIC_AUTHORIZATION_FAILED", Message: "advice", Code: codes.PermissionDenied})
	})
}

func TestSendEndsWithItsTimeoutOrTheClient(t *testing.T) {
	simulate(t, func(w *world) {
		began := time.Now()
		is(w, next(w, w.send()), ErrUnavailable)
		within(w, began, 121*time.Second)
		sent := w.send()
		time.Sleep(time.Second)
		w.client.Close()
		is(w, next(w, sent), ErrClosed)
		is(w, next(w, w.send()), ErrClosed)
		is(w, errorOf(w.topic.NewProducer(nil).Send(w.ctx, nil, nil)), ErrClosed)
		is(w, w.topic.Process(w.ctx, "g", nil, nil), ErrClosed)
	})
}

func TestAStubRepeatsAWriteOnlyIfItWasNotStored(t *testing.T) {
	simulate(t, func(w *world) {
		added := background(func() error { return errorOf(w.client.QueueService().AddJobs(w.ctx, &pb.AddJobsRequest{})) })
		w.accept("AddJobs").fail(codes.ResourceExhausted, "THROTTLING_QUOTA_EXCEEDED")
		slow := w.accept("AddJobs")
		time.Sleep(20 * time.Second) // The broker answers probes, so the call keeps waiting.
		equal(w, len(added), 0)
		slow.interrupt()
		is(w, next(w, added), ErrUnavailable)
		equal(w, len(w.calls), 0)
	})
}

func TestATransactionKeepsItsNumberInARetry(t *testing.T) {
	simulate(t, func(w *world) {
		write := func(tx *Transaction) error { return w.topic.SendIn(tx, nil, nil) }
		done := background(func() error {
			return errors.Join(w.client.Transaction(w.ctx, write), w.client.Transaction(w.ctx, write))
		})
		w.accept("CommitTransaction").succeed(``)
		w.accept("CommitTransaction").interrupt()
		retry := w.accept("CommitTransaction")
		retry.expect(`sequence {number: 1}`)
		retry.succeed(`duplicate: true`)
		is(w, next(w, done), nil)

		is(w, w.client.Transaction(w.ctx, func(tx *Transaction) error {
			write(tx)
			w.topic.SendIn(tx, nil, &SendOptions{ID: "x"}) // An ignored error must not commit the rest.
			return nil
		}), ErrInvalidRequest)
	})
}

func TestWaitResumes(t *testing.T) {
	simulate(t, func(w *world) {
		var result int
		done := background(func() error { return w.queue.Wait(w.ctx, "x", &result) })
		first := w.accept("WaitForJob")
		time.Sleep(time.Minute)
		equal(w, len(w.calls), 0)
		first.host.isFrozen.Store(true)
		w.accept("WaitForJob").succeed(`ended {type: QUEUE_JOB_EVENT_TYPE_COMPLETED result: "7"}`)
		is(w, next(w, done), nil)
		equal(w, result, 7)
	})
}
