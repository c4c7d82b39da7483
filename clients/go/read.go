package tidemark

import (
	"context"
	"iter"
	"log/slog"
	"time"

	pb "tidemark/v1"
)

// Start says where a reader or a new group begins. The zero value is the oldest record.
type Start struct{ position *pb.StartPosition }

// StartAtLatest skips the existing records. [Topic.Read] accepts it only with Follow.
func StartAtLatest() Start {
	return Start{&pb.StartPosition{Kind: &pb.StartPosition_Latest{Latest: &pb.Latest{}}}}
}

// StartAtTime begins with the first record at or after a time.
func StartAtTime(at time.Time) Start {
	return Start{&pb.StartPosition{Kind: &pb.StartPosition_TimestampMs{TimestampMs: at.UnixMilli()}}}
}

// StartAtOffsets begins at an offset in each listed partition, and with the oldest record in the others.
func StartAtOffsets(byPartition map[int]int64) Start {
	offsets := &pb.StartOffsets{}
	for partition, offset := range byPartition {
		offsets.Positions = append(offsets.Positions, &pb.RecordPosition{Partition: clamp32(partition), Offset: offset})
	}
	return Start{&pb.StartPosition{Kind: &pb.StartPosition_Offsets{Offsets: offsets}}}
}

// ReadOptions configures [Topic.Read].
type ReadOptions struct {
	Start Start
	// Follow waits for new records, instead of ending after the existing ones.
	Follow bool
	// Partitions lists the partitions to read. The default is all.
	Partitions []int
	// Limit ends the loop after this many records. The default is no limit.
	Limit int64
	// OnCaughtUp is called once, when the loop has seen the records that existed at its start.
	OnCaughtUp func()
}

// Read yields the committed records without a group, each once and in the order of its partition. It resumes
// after outages for as long as ctx lasts. A missing topic is not created, but yields [ErrNotFound].
//
// An error with a record means that its value cannot be decoded, and the loop may continue. An error without
// a record, such as the end of ctx, is the last element. If the [Codec] asks for a delay, the loop waits.
func (t *Topic[T]) Read(ctx context.Context, options *ReadOptions) iter.Seq2[*Record[T], error] {
	o := orZero(options)
	return func(yield func(*Record[T], error) bool) {
		r := reader{topic: t.fullName, options: o, retrier: retrier{client: t.client, operation: "read " + t.name}}
		r.yield = func(received *pb.ReceivedRecord) bool {
			record, err := t.decodeWhenPossible(ctx, received)
			return yield(record, err) && record != nil
		}
		for err := r.attempt(ctx); err != nil; err = r.attempt(ctx) {
			if ctx.Err() != nil {
				err = r.retrier.interrupted(ctx)
			} else if r.retrier.retries(err) {
				continue
			}
			yield(nil, err)
			return
		}
	}
}

// decodeWhenPossible waits for as long as the codec asks for delays. It returns no record if that wait is ended.
func (t *Topic[T]) decodeWhenPossible(ctx context.Context, received *pb.ReceivedRecord) (*Record[T], error) {
	for {
		record, err := t.recordOf(received, 0)
		if err == nil {
			return record, nil
		}
		delay, isTemporary := requestedDelay(err)
		if !isTemporary {
			return record, err
		}
		t.client.log.Warn("tidemark: a record is postponed", "topic", t.fullName, "delay", delay, "error", err)
		waiting, leave := t.client.calls.enter(ctx)
		if !sleep(waiting, delay) {
			defer leave()
			return nil, (&retrier{last: err}).interrupted(waiting)
		}
		leave()
	}
}

// A reader holds the state that outlasts the streams of one loop.
type reader struct {
	topic      string
	options    ReadOptions
	yield      func(*pb.ReceivedRecord) bool
	retrier    retrier
	token      []byte
	count      int64
	isCaughtUp bool
}

// attempt returns nil when the loop is over. It does not rely on the status OK, which a proxy can cause.
func (r *reader) attempt(ctx context.Context) error {
	request := &pb.ReadRecordsRequest{
		Topic: r.topic, Start: r.options.Start.position, Follow: r.options.Follow, Limit: r.options.Limit,
		ResumeToken: r.token, MaxMessageBytes: maxMessageBytes, Liveness: liveness(0),
	}
	for _, partition := range r.options.Partitions {
		request.Partitions = append(request.Partitions, clamp32(partition))
	}
	stream := openStream[pb.ReadRecordsResponse](ctx, &r.retrier, pb.RecordService_ReadRecords_FullMethodName, request, nil)
	defer stream.abort()
	for response := range stream.responses {
		switch kind := response.Kind.(type) {
		case *pb.ReadRecordsResponse_Records:
			r.retrier.reset()
			for _, record := range kind.Records.Records {
				if err := ctx.Err(); err != nil {
					return err
				}
				if r.count++; !r.yield(record) || r.count == r.options.Limit {
					return nil
				}
			}
		case *pb.ReadRecordsResponse_CaughtUp:
			r.retrier.reset()
			if !r.isCaughtUp && r.options.OnCaughtUp != nil {
				r.options.OnCaughtUp()
			}
			if r.isCaughtUp = true; !r.options.Follow {
				return nil
			}
		case *pb.ReadRecordsResponse_Gap:
			logGap(r.retrier.client.log.With("topic", r.topic), kind.Gap)
		case *pb.ReadRecordsResponse_Warning:
			logWarning(r.retrier.client.log.With("topic", r.topic), kind.Warning)
		}
		if len(response.ResumeToken) > 0 {
			r.token = response.ResumeToken
		}
	}
	return stream.err
}

func logGap(log *slog.Logger, gap *pb.RecordGap) {
	log.Warn("tidemark: records were removed, so reading continues at another offset",
		"partition", gap.Partition, "from", gap.FromOffset, "to", gap.ToOffset, "reason", gap.Reason.String())
}

func logWarning(log *slog.Logger, warning *pb.ItemError) {
	log.Warn("tidemark: the broker reports a problem", "error", itemError(warning))
}
