package tidemark

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	pb "tidemark/v1"
)

const (
	// While earlier writes are unconfirmed, a batch waits this long for more records.
	producerLinger = 5 * time.Millisecond
	// A message that is too large ends the stream, and leaves the outcome of its neighbors unknown. So a write
	// above this size travels alone.
	loneWriteBytes = 4 << 20
)

// A write holds the records of a batch that travel in one message.
type write struct {
	batch      *batch
	deliveries []*Delivery
}

// A producerSender moves batches from the buffer to a ProduceRecordStream. One goroutine uses it.
//
// A session is a series of streams that resume each other. The broker recognizes a resent write by its position
// in the session, so a sent write is changed or dropped only together with the token.
type producerSender struct {
	client   *Client
	topic    *declaration
	acks     Acks
	buffer   *producerBuffer
	retrier  retrier
	loggedAt time.Time // One outage can fail thousands of batches.

	stream    *stream[pb.ProduceRecordStreamRequest, pb.ProduceRecordStreamResponse] // It is nil until needed.
	isStarted bool
	token     []byte
	refusal   string // The broker has refused a record with this error, and will end the session.

	// These lists are in the order of the records.
	skipped []write // They came after a refused record, and need a new session.
	sent    []write // They have no result yet.
	unsent  []write
}

func (s *producerSender) run(ctx context.Context) {
	defer s.endSession()
	timer := time.NewTimer(0)
	defer timer.Stop()
	for ctx.Err() == nil {
		wakeAt, isOver := s.takeBatches()
		if deadline, hasRecords := s.deadline(); !hasRecords {
			if isOver {
				s.leave()
				return
			}
		} else if !time.Now().Before(deadline) {
			s.expire(s.retrier.withLastFailure(errSendTimeout))
			continue
		} else if s.stream == nil {
			s.open(ctx, deadline)
			continue
		} else if wakeAt.IsZero() {
			wakeAt = deadline
		}
		s.sendWrites()
		if timer.Stop(); !wakeAt.IsZero() {
			timer.Reset(time.Until(wakeAt))
		}
		s.await(ctx, timer.C)
	}
	s.buffer.close()
	s.takeBatches()
	s.endSession()
	s.fail(&s.unsent, len(s.unsent), s.retrier.withLastFailure(ErrClosed))
}

// leave lets the broker end the stream. With AcksNone, it may still hold records that it has confirmed.
func (s *producerSender) leave() {
	if stream := s.stream; s.isStarted {
		defer time.AfterFunc(leaveTimeout, func() { stream.cancel(nil) }).Stop()
		stream.closeSend()
		for range stream.responses {
		}
	}
}

func (s *producerSender) await(ctx context.Context, timer <-chan time.Time) {
	select {
	case response, isOpen := <-s.stream.incoming():
		if isOpen {
			s.receive(response)
		} else if ctx.Err() == nil {
			s.recover(s.stream.err)
		}
	case <-s.buffer.changed:
	case <-timer:
	case <-ctx.Done():
	}
}

func (s *producerSender) takeBatches() (dueAt time.Time, isOver bool) {
	var linger time.Duration
	if len(s.sent)+len(s.unsent) > 0 {
		linger = producerLinger
	}
	batches, dueAt, isOver := s.buffer.take(linger)
	for _, batch := range batches {
		s.unsent = append(s.unsent, write{batch, batch.deliveries})
	}
	return dueAt, isOver
}

// deadline returns when the oldest record times out.
func (s *producerSender) deadline() (_ time.Time, hasRecords bool) {
	for _, writes := range [][]write{s.skipped, s.sent, s.unsent} {
		if len(writes) > 0 {
			return writes[0].batch.createdAt.Add(s.client.options.SendTimeout), true
		}
	}
	return time.Time{}, false
}

// expire fails the records whose time is over. All sent writes fail with them, because a new session could
// store those twice.
func (s *producerSender) expire(err error) {
	s.fail(&s.sent, len(s.sent), err)
	s.endSession()
	for len(s.unsent) > 0 && time.Since(s.unsent[0].batch.createdAt) >= s.client.options.SendTimeout {
		s.fail(&s.unsent, 1, err)
	}
}

func (s *producerSender) open(ctx context.Context, deadline time.Time) {
	acks, err := s.acks.toProto()
	if err == nil && len(s.token) == 0 {
		limited, cancel := context.WithDeadlineCause(ctx, deadline, errSendTimeout)
		err = s.topic.ensure(limited)
		cancel()
	}
	switch {
	case ctx.Err() != nil:
		s.retrier.last = err
	case errors.Is(err, errSendTimeout):
		s.expire(err)
	case err != nil:
		s.fail(&s.unsent, len(s.unsent), err)
	default:
		start := &pb.ProducerStart{
			Topics: []string{s.topic.fullName}, Acks: acks,
			ResumeToken: s.token, ResendCount: clamp32(len(s.sent)), Liveness: liveness(0),
		}
		s.stream = openStream[pb.ProduceRecordStreamResponse](ctx, &s.retrier, pb.RecordService_ProduceRecordStream_FullMethodName,
			&pb.ProduceRecordStreamRequest{Kind: &pb.ProduceRecordStreamRequest_Start{Start: start}},
			&pb.ProduceRecordStreamRequest{Kind: &pb.ProduceRecordStreamRequest_Heartbeat{Heartbeat: &pb.Heartbeat{}}})
	}
}

func (s *producerSender) sendWrites() {
	for s.isStarted && s.refusal == "" && len(s.unsent) > 0 {
		if len(s.sent) > 0 && max(s.sent[0].batch.sizeBytes, s.unsent[0].batch.sizeBytes) > loneWriteBytes {
			return
		}
		s.transmit(s.unsent[0])
		s.sent, s.unsent = append(s.sent, s.unsent[0]), s.unsent[1:]
	}
}

func (s *producerSender) transmit(w write) {
	records := make([]*pb.NewRecord, len(w.deliveries))
	for i, delivery := range w.deliveries {
		records[i] = delivery.record
	}
	message := &pb.TopicRecords{Topic: s.topic.fullName, Partition: w.batch.partition, Records: records}
	s.stream.send(&pb.ProduceRecordStreamRequest{Kind: &pb.ProduceRecordStreamRequest_Write{Write: message}})
}

func (s *producerSender) receive(response *pb.ProduceRecordStreamResponse) {
	switch kind := response.Kind.(type) {
	case *pb.ProduceRecordStreamResponse_Started:
		s.token, s.isStarted = kind.Started.ResumeToken, true
		for _, w := range s.sent {
			s.transmit(w)
		}
	case *pb.ProduceRecordStreamResponse_Result:
		if len(s.sent) == 0 || len(s.sent[0].deliveries) != len(kind.Result.Receipts) {
			s.stream.abort()
			s.recover(unavailable("a result does not match its write"))
			return
		}
		s.retrier.reset()
		s.applyReceipts(s.sent[0], kind.Result.Receipts)
		s.token, s.sent = kind.Result.ResumeToken, s.sent[1:]
	}
}

const notAttempted = "OPERATION_NOT_ATTEMPTED"

func (s *producerSender) applyReceipts(w write, receipts []*pb.RecordReceipt) {
	var skipped []*Delivery
	for i, receipt := range receipts {
		name := receipt.Error.GetName()
		if s.refusal == "" {
			s.refusal = name
		}
		if name == notAttempted {
			skipped = append(skipped, w.deliveries[i])
		} else {
			s.settle(w.batch, w.deliveries[i], receiptOf(receipt), itemError(receipt.Error))
		}
	}
	if skipped != nil {
		s.skipped = append(s.skipped, write{w.batch, skipped})
	}
}

// recover decides what happens to the writes of a stream that has ended. docs/reference/grpc.md has the rules.
func (s *producerSender) recover(err error) {
	wasStarted, name := s.isStarted, detailsOf(err).Name
	s.stream, s.isStarted = nil, false
	if errors.Is(err, ErrNotFound) {
		s.topic.exists.Store(false)
	}
	switch {
	case s.refusal != "" && (name == s.refusal || name == notAttempted):
		// The writes without a result were not stored.
	case s.retrier.retries(err):
		if len(s.token) > 0 {
			return
		}
	case !wasStarted && len(s.token) == 0:
		s.fail(&s.unsent, len(s.unsent), err)
	case wasStarted && errors.Is(err, ErrInvalidRequest) && (len(s.sent) == 1 || len(s.sent) > 1 && name != "MESSAGE_TOO_LARGE"):
		s.isolateInvalidRecord(err)
	default:
		s.fail(&s.sent, len(s.sent), fmt.Errorf("%w (the record may or may not be stored)", err))
	}
	s.endSession()
}

// isolateInvalidRecord splits the oldest write, which the broker has rejected as a whole, or fails its only record.
func (s *producerSender) isolateInvalidRecord(err error) {
	rejected := s.sent[0]
	if len(rejected.deliveries) == 1 {
		s.fail(&s.sent, 1, err)
		return
	}
	var singles []write
	for single := range slices.Chunk(rejected.deliveries, 1) {
		singles = append(singles, write{rejected.batch, single})
	}
	s.sent = append(singles, s.sent[1:]...)
}

// endSession leaves all remaining writes to a new session.
func (s *producerSender) endSession() {
	if s.stream != nil {
		s.stream.abort()
	}
	s.stream, s.isStarted, s.token, s.refusal = nil, false, nil, ""
	s.skipped, s.sent, s.unsent = nil, nil, slices.Concat(s.skipped, s.sent, s.unsent)
}

// fail removes the first writes of a list, and gives their records the error.
func (s *producerSender) fail(writes *[]write, count int, err error) {
	for _, w := range (*writes)[:count] {
		for _, delivery := range w.deliveries {
			s.settle(w.batch, delivery, Receipt{}, err)
		}
	}
	*writes = (*writes)[count:]
}

func (s *producerSender) settle(batch *batch, delivery *Delivery, receipt Receipt, err error) {
	delivery.record, delivery.receipt, delivery.err = nil, receipt, err
	delivery.watching.report(err)
	if batch.settled++; batch.settled < len(batch.deliveries) {
		return
	}
	if err := s.buffer.finish(batch); err != nil && time.Since(s.loggedAt) >= time.Second {
		s.loggedAt = time.Now()
		s.client.log.Error("tidemark: records of a producer have failed", "topic", s.topic.fullName, "error", err)
	}
}
