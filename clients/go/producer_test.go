package tidemark

import (
	"context"
	"errors"
	"testing"
	"time"

	"google.golang.org/grpc/codes"

	pb "tidemark/v1"
)

// startProducer returns a producer whose write "a" is unconfirmed, so that further records share batches.
func (w *world) startProducer(options *ProducerOptions) (*Producer[[]byte], *fakeCall) {
	producer := w.topic.NewProducer(options)
	w.produce(producer, "a")
	call := w.acceptProducer("", 0)
	call.expectWrite("a")
	return producer, call
}

// produce sends each letter as a record, from a buffer that it reuses.
func (w *world) produce(producer *Producer[[]byte], letters string) (last *Delivery) {
	buffer := make([]byte, 1)
	for _, buffer[0] = range []byte(letters) {
		var err error
		last, err = producer.Send(w.ctx, buffer, nil)
		is(w, err, nil)
	}
	return last
}

func (w *world) acceptProducer(token string, resendCount int32) *fakeCall {
	w.Helper()
	call := w.accept("ProduceRecordStream")
	start := call.expect(`start {topics: "t"}`).(*pb.ProduceRecordStreamRequest).GetStart()
	equal(w, string(start.ResumeToken), token)
	equal(w, start.ResendCount, resendCount)
	call.respond(`started {resume_token: "t0"}`)
	return call
}

func (c *fakeCall) expectWrite(letters string) {
	c.world.Helper()
	records := ""
	for _, letter := range letters {
		records += `records {value: "` + string(letter) + `"} `
	}
	c.expect(`write {` + records + `}`)
}

func TestProducerResendsItsWritesUnchanged(t *testing.T) {
	simulate(t, func(w *world) {
		producer, call := w.startProducer(nil)
		w.produce(producer, "bc")
		call.expectWrite("bc")
		call.respond(`result {receipts {} resume_token: "t1"}`)
		call.host.isFrozen.Store(true)
		began, last := time.Now(), w.produce(producer, "d")
		call = w.acceptProducer("t1", 2)
		within(w, began, 3500*time.Millisecond)
		call.expectWrite("bc")
		call.expectWrite("d")
		call.respond(`result {receipts {} receipts {}}`)
		call.respond(`result {receipts {offset: 3}}`)
		is(w, producer.Close(w.ctx), nil)
		receipt, _ := last.Wait(w.ctx)
		equal(w, receipt.Offset, 3)
	})
}

func TestARefusedRecordFailsAloneAndKeepsTheOrder(t *testing.T) {
	simulate(t, func(w *world) {
		producer, call := w.startProducer(nil)
		refused := w.produce(producer, "b")
		w.produce(producer, "cd")
		call.expectWrite("bcd")
		w.produce(producer, "e")
		call.expectWrite("e")
		call.respond(`result {receipts {}}`)
		call.respond(`result {receipts {error {name: "INVALID_RECORD"}} receipts {}`,
			`receipts {error {name: "OPERATION_NOT_ATTEMPTED"}} resume_token: "t2"}`)
		call.fail(codes.InvalidArgument, "INVALID_RECORD")
		call = w.acceptProducer("", 0)
		for _, letter := range []string{"d", "e"} {
			call.expectWrite(letter)
			call.respond(`result {receipts {}}`)
		}
		is(w, errorOf(refused.Wait(w.ctx)), ErrInvalidRequest)
		var failed *DeliveryError
		equal(w, errors.As(producer.Flush(w.ctx), &failed) && failed.Count == 1, true)
		is(w, producer.Close(w.ctx), nil)
	})
}

func TestAFullBufferBlocksUntilRecordsTimeOut(t *testing.T) {
	simulate(t, func(w *world) {
		producer, _ := w.startProducer(&ProducerOptions{BufferBytes: 1})
		began := time.Now()
		w.produce(producer, "b")
		equal(w, time.Since(began), 2*time.Minute)
		// With the old token, the broker would take the new record for the dropped one.
		call := w.acceptProducer("", 0)
		call.expectWrite("b")
		call.respond(`result {receipts {}}`)
		is(w, producer.Close(w.ctx), ErrUnavailable)
	})
}

func TestWritesWithAnUnknownOutcomeAreNotRepeatedInANewSession(t *testing.T) {
	simulate(t, func(w *world) {
		producer, call := w.startProducer(nil)
		call.fail(codes.FailedPrecondition, "UNKNOWN_PRODUCER_ID")
		is(w, producer.Flush(w.ctx), ErrConflict)
		w.produce(producer, "b")
		w.acceptProducer("", 0).expectWrite("b")
		ctx, cancel := context.WithTimeout(w.ctx, time.Second)
		defer cancel()
		is(w, producer.Close(ctx), ErrClosed)
	})
}

func TestClosingTheClientFlushesItsProducers(t *testing.T) {
	simulate(t, func(w *world) {
		producer, call := w.startProducer(nil)
		closed := background(w.client.Close)
		time.Sleep(10 * time.Second)
		call.respond(`result {receipts {}}`)
		call.expectHalfClose()
		is(w, next(w, closed), nil)
		is(w, producer.Close(w.ctx), nil)
	})
}
