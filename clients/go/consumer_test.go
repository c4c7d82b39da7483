package tidemark

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/codes"

	pb "tidemark/v1"
)

// A step is a call of a handler, which waits until the test decides its outcome.
type step struct {
	ctx     context.Context
	name    string
	outcome chan func() error
}

type steps chan step

func (s steps) handle(ctx context.Context, name string) error {
	call := step{ctx, name, make(chan func() error, 1)}
	s <- call
	select {
	case outcome := <-call.outcome:
		return outcome()
	case <-ctx.Done():
		return nil
	}
}

func (s steps) expect(w *world, name string) step {
	w.Helper()
	call := next(w, s)
	equal(w, call.name, name)
	return call
}

func (s step) finish(err error) {
	s.outcome <- func() error { return err }
	synctest.Wait()
}

func (w *world) startConsumer(options *ProcessOptions) (steps, *fakeCall, chan error) {
	handler := make(steps, 100)
	done := background(func() error {
		return w.topic.Process(w.ctx, "g", func(ctx context.Context, record *Record[[]byte]) error {
			return handler.handle(ctx, string(record.Data))
		}, options)
	})
	return handler, w.acceptConsumer(`group: "g"`), done
}

func (w *world) acceptConsumer(join string) *fakeCall {
	w.Helper()
	call := w.accept("ConsumeRecords")
	call.expect(`join {` + join + `}`)
	call.respond(`joined {resume_token: "token"}`)
	return call
}

// deliver sends records with names such as "1:5", which give their partitions, offsets, values and IDs.
func (c *fakeCall) deliver(names string, fields ...string) {
	records := ""
	for _, name := range strings.Fields(names) {
		partition, offset, _ := strings.Cut(name, ":")
		records += fmt.Sprintf(`records {topic: "t" partition: %s offset: %s value: %q delivery_id: %[3]q %s}`, partition, offset, name, strings.Join(fields, " "))
	}
	c.respond(`records {delivery_id: "`+names+`"`, records, `}`)
}

func (c *fakeCall) confirm(id string) {
	c.world.Helper()
	c.expect(`acknowledge {delivery_ids: "` + id + `"}`)
	c.respond(`acknowledged {delivery_ids: "` + id + `"}`)
}

func TestAFinishedMessageIsAcknowledgedWithOneID(t *testing.T) {
	simulate(t, func(w *world) {
		handler, call, _ := w.startConsumer(nil)
		call.deliver("1:0 1:1")
		handler.expect(w, "1:0").finish(nil)
		handler.expect(w, "1:1").finish(nil)
		call.confirm("1:0 1:1")
	})
}

func TestPartitionsTakeTurns(t *testing.T) {
	simulate(t, func(w *world) {
		handler, call, _ := w.startConsumer(&ProcessOptions{Concurrency: 1})
		call.deliver("1:0 1:1 2:0")
		time.Sleep(maxTurnTime)
		equal(w, len(handler), 1)
		handler.expect(w, "1:0").finish(nil)
		handler.expect(w, "2:0")
	})
}

func TestARebalanceWaitsOnlyForTheRunningRecord(t *testing.T) {
	simulate(t, func(w *world) {
		handler, call, _ := w.startConsumer(nil)
		call.deliver("1:0 1:1 1:2")
		call.respond(`recalled {partitions {topic: "t" partition: 1}}`)
		call.expect(`release {delivery_ids: "1:1"}`)
		handler.expect(w, "1:0").finish(errors.New("no"))
		call.expect(`pause {partitions {topic: "t" partition: 1}}`)
		call.expect(`release {delivery_ids: "1:0"}`)
	})
}

func TestAResumeNamesProcessedAndRunningRecords(t *testing.T) {
	simulate(t, func(w *world) {
		handler, call, _ := w.startConsumer(nil)
		call.deliver("1:0 1:1 1:2")
		handler.expect(w, "1:0").finish(nil)
		running := handler.expect(w, "1:1")
		call.interrupt()
		call = w.acceptConsumer(`resume_token: "token" stream_number: 2 processed_delivery_ids: "1:0" held_delivery_ids: "1:1"`)
		is(w, running.ctx.Err(), nil)
		call.respond(`lost {delivery_ids: ["1:0", "1:1"]}`)
		is(w, context.Cause(running.ctx), errPartitionLost)
		time.Sleep(time.Second)
		equal(w, len(call.requests)+len(handler), 0)
	})
}

func TestAFailingRecordBacksOffAndBecomesADeadLetter(t *testing.T) {
	simulate(t, func(w *world) {
		handler, call, _ := w.startConsumer(&ProcessOptions{Attempts: 3})
		began := time.Now()
		call.deliver("1:7 1:8")
		for _, failure := range []func() error{func() error { panic("no") }, func() error { runtime.Goexit(); return nil }} {
			handler.expect(w, "1:7").outcome <- failure
			call.expect(`pause {partitions {topic: "t" partition: 1}}`)
			call.respond(`recalled {partitions {topic: "t" partition: 1}}`)
			call.expect(`release {delivery_ids: "1:7"}`)
			call.expect(`pause {}`)
			call.deliver("1:7 1:8")
		}
		equal(w, time.Since(began), 30*time.Second)
		handler.expect(w, "1:7").finish(errors.New("no"))
		letter := w.accept("ProduceRecords")
		letter.expect(`topic: "g-dead" records {value: "1:7"}`)
		letter.fail(codes.InvalidArgument, "MESSAGE_TOO_LARGE")
		letter = w.accept("ProduceRecords")
		reference := letter.expect(``).(*pb.ProduceRecordsRequest).Records[0]
		equal(w, headersOf(reference.Headers).Get("__dlq.errors.offset"), "7")
		equal(w, len(call.requests), 0)
		letter.succeed(`receipts {}`)
		call.confirm("1:7")
		handler.expect(w, "1:8")
	})
}

func TestAPauseOutlastsTheStream(t *testing.T) {
	simulate(t, func(w *world) {
		var pauser Pauser
		pauser.Pause()
		handler, call, _ := w.startConsumer(&ProcessOptions{Pauser: &pauser})
		call.respond(`assigned {positions {topic: "t" partition: 1} positions {topic: "t" partition: 2}}`)
		call.deliver("1:0 2:0")
		call.expect(`pause {partitions {topic: "t" partition: 1} partitions {topic: "t" partition: 2}}`)
		equal(w, len(handler), 0)
		pauser.Resume(2)
		handler.expect(w, "2:0")
		call.interrupt()
		w.acceptConsumer(`paused {topic: "t" partition: 1}`)
	})
}

func TestAConsumerStoresItsLastAcknowledgementThroughAnOutage(t *testing.T) {
	simulate(t, func(w *world) {
		handler, call, done := w.startConsumer(nil)
		call.deliver("1:0 1:1")
		w.stop()
		time.Sleep(time.Second)
		handler.expect(w, "1:0").finish(nil)
		call.interrupt()
		call = w.acceptConsumer(`processed_delivery_ids: "1:0"`)
		call.respond(`acknowledged {delivery_ids: "1:0"}`)
		call.expectHalfClose()
		is(w, next(w, done), nil)
		equal(w, len(handler), 0)
	})
}

func TestAHandlerThatIsCutShortAcknowledgesNothing(t *testing.T) {
	simulate(t, func(w *world) {
		_, call, done := w.startConsumer(nil)
		call.deliver("1:0")
		w.stop()
		call.expectHalfClose()
		is(w, next(w, done), errShutdownTimeout)
	})
}

func TestAnAttemptFailsAfterMaxProcessingTime(t *testing.T) {
	simulate(t, func(w *world) {
		_, call, _ := w.startConsumer(&ProcessOptions{MaxProcessingTime: time.Second})
		call.deliver("1:0")
		call.expect(`pause {partitions {topic: "t" partition: 1}}`)
	})
}

func TestAReplacedConsumerStops(t *testing.T) {
	simulate(t, func(w *world) {
		_, call, done := w.startConsumer(nil)
		call.deliver("1:0")
		call.fail(codes.Aborted, "FENCED_INSTANCE_ID")
		is(w, next(w, done), ErrConflict)
	})
}

func TestAFailedBatchIsRepeatedRecordByRecord(t *testing.T) {
	simulate(t, func(w *world) {
		handler := make(steps, 100)
		go w.topic.ProcessBatches(w.ctx, "g", func(ctx context.Context, records []*Record[[]byte]) error {
			return handler.handle(ctx, fmt.Sprint(len(records), " from ", records[0].Offset))
		}, &ProcessOptions{MaxRecords: 2})
		w.acceptConsumer(``).deliver("1:0 1:1 1:2 1:3")
		handler.expect(w, "2 from 0").finish(errors.New("no"))
		for _, name := range []string{"1 from 0", "1 from 1", "2 from 2"} {
			handler.expect(w, name).finish(nil)
		}
	})
}

func TestTransformStartsAgainAfterAnAbortAndIsolatesARefusedOutput(t *testing.T) {
	simulate(t, func(w *world) {
		go w.topic.Transform(w.ctx, "g", func(_ context.Context, record *Record[[]byte], tx *Transaction) error {
			return w.topic.SendIn(tx, record.Data, nil)
		}, nil)
		commit := func(topic, ids string) *fakeCall {
			call := w.accept("CommitTransaction")
			call.expect(`writes {topic: "` + topic + `"} consumed {resume_token: "token" delivery_ids: [` + ids + `]}`)
			return call
		}
		w.acceptConsumer(``).deliver("1:0 1:1")
		commit("t", `"1:0", "1:1"`).fail(codes.Aborted, "FENCED_MEMBER_EPOCH")
		call := w.acceptConsumer(`stream_number: 2`)
		call.deliver("1:0 1:1")
		commit("t", `"1:0", "1:1"`).fail(codes.InvalidArgument, "MESSAGE_TOO_LARGE")
		commit("t", `"1:0"`).succeed(``)
		commit("t", `"1:1"`).fail(codes.InvalidArgument, "MESSAGE_TOO_LARGE")
		commit("g-dead", `"1:1"`).fail(codes.InvalidArgument, "MESSAGE_TOO_LARGE")
		commit("g-dead", `"1:1"`).succeed(``)
		w.stop()
		call.expectHalfClose()
	})
}
