package tidemark

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	pb "tidemark/v1"
)

// A consumer is a member of a group. Its loop runs the ConsumeRecords streams, and starts turns, which call the
// handler. They share the state below mu, and never hold it while they wait for the application or a broker.
type consumer struct {
	client  *Client
	group   string
	options ProcessOptions
	// handlers has an entry for each topic. Like the group, the topics have the client's namespace.
	handlers        map[string]recordHandler
	isTransactional bool
	deadLetters     *declaration
	log             *slog.Logger
	changed         wakeup

	mu       sync.Mutex
	shutdown *shutdown
	retrier  retrier
	// stream is nil after a final error, and after the consumer has left.
	stream       *stream[pb.ConsumeRecordsRequest, pb.ConsumeRecordsResponse]
	streamNumber int32
	token        []byte
	// These flags describe the current stream.
	isJoined, countsAttempts, hasAssignment, isHalfClosed bool
	// progressed wakes the turns that wait for a response of the broker.
	progressed broadcast
	// restart is the reason why a turn needs the records again from the committed offsets.
	restart error
	// inherited holds the records that were being processed when the stream was opened, by their IDs.
	inherited        map[string]*heldRecord
	acknowledgements acknowledgements
	partitions       map[partitionID]*partition
	ready            []*partition // These wait for a turn.
	turns            int
	paused           []partitionID // The broker knows that these are paused.
}

func newConsumer(client *Client, group string, o ProcessOptions, handlers map[string]recordHandler, isTransactional bool) *consumer {
	return &consumer{
		client: client, group: client.options.fullName(group), options: o, handlers: handlers, isTransactional: isTransactional,
		deadLetters:      deadLetterTopic(client, o.DeadLetterTopic),
		log:              client.log.With("group", group),
		changed:          newWakeup(),
		retrier:          retrier{client: client, operation: "consume in the group " + group},
		acknowledgements: acknowledgements{unconfirmed: map[string][]byte{}},
		partitions:       map[partitionID]*partition{},
	}
}

func (c *consumer) run(shutdown *shutdown) {
	c.mu.Lock()
	defer c.mu.Unlock()
	member, release := c.client.members.claim(c.group, c.options.Member, c.topics())
	defer release()
	c.shutdown, c.options.Member = shutdown, member
	c.open()
	timer := time.NewTimer(0)
	defer timer.Stop()
	pauseChanged := c.options.Pauser.nextChange()
	for c.advance(timer); shutdown.phase != stopped; c.advance(timer) {
		responses, requested, timeout := c.stream.incoming(), shutdown.requested, shutdown.timeout
		apply := func() {}
		c.mu.Unlock()
		select {
		case response := <-responses:
			apply = func() { c.receive(response) }
		case <-pauseChanged:
			pauseChanged, apply = c.options.Pauser.nextChange(), c.updatePauses
		case <-requested:
			apply = func() { shutdown.begin(nil) }
		case <-timeout:
			apply = shutdown.expire
		case <-c.changed:
		case <-timer.C:
		}
		c.mu.Lock()
		apply()
		c.progressed.notify()
	}
	for _, p := range c.partitions {
		p.forgetFailures()
	}
	if c.stream != nil {
		c.stream.abort()
	}
}

func (c *consumer) topics() []string { return slices.Sorted(maps.Keys(c.handlers)) }

// await releases mu until a response has made isDone true, or until ctx ends.
func (c *consumer) await(ctx context.Context, isDone func() bool) {
	for !isDone() && ctx.Err() == nil {
		progressed := c.progressed.next()
		c.mu.Unlock()
		select {
		case <-progressed:
		case <-ctx.Done():
		}
		c.mu.Lock()
	}
}

// resumeAfterAbandoned runs when an abandoned handler has returned, which may end the wait at their limit.
func (c *consumer) resumeAfterAbandoned() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, p := range c.partitions {
		c.schedule(p)
	}
	c.changed.notify()
}

// describe tells the middleware about a call of the handler.
func (c *consumer) describe(records []*heldRecord, attempt int) *Incoming {
	o := &c.client.options
	call := &Incoming{Source: o.shortName(records[0].Topic), Group: o.shortName(c.group), Attempt: attempt}
	for _, record := range records {
		call.Messages = append(call.Messages, IncomingMessage{
			Key: string(record.Key), Headers: headersOf(record.Headers), Partition: int(record.Partition), Offset: record.Offset,
		})
	}
	return call
}

// advance does what the current state calls for, and sets the timer for the next acknowledgements.
func (c *consumer) advance(timer *time.Timer) {
	if c.restart != nil && c.stream != nil {
		c.stream.abort()
		for _, p := range c.partitions {
			p.loseFrom(0)
		}
		c.recover(c.restart)
	}
	c.restart = nil
	c.startTurns()
	c.shutdown.advance(c.turns, c.stream != nil)
	ids, nextAt := c.acknowledgements.take(c.turns == 0 || c.shutdown.phase != working)
	c.sendAcknowledgements(ids)
	if timer.Stop(); !nextAt.IsZero() {
		timer.Reset(time.Until(nextAt))
	}
	if c.isFinished() && !c.isHalfClosed {
		c.isHalfClosed = true
		c.stream.closeSend()
	}
}

// flushAcknowledgements sends all acknowledgements without their usual delay, and returns their IDs.
func (c *consumer) flushAcknowledgements() [][]byte {
	ids, _ := c.acknowledgements.take(true)
	c.sendAcknowledgements(ids)
	return ids
}

func (c *consumer) sendAcknowledgements(ids [][]byte) {
	if len(ids) > 0 {
		c.send(&pb.ConsumeRecordsRequest{Kind: &pb.ConsumeRecordsRequest_Acknowledge{Acknowledge: &pb.DeliveryIds{DeliveryIds: ids}}})
	}
}

func (c *consumer) isFinished() bool {
	return c.shutdown.phase == leaving && len(c.acknowledgements.unconfirmed) == 0
}

func (c *consumer) send(request *pb.ConsumeRecordsRequest) {
	if c.stream != nil {
		c.stream.send(request)
	}
}

// open joins or resumes. The records that have not begun are delivered again.
func (c *consumer) open() {
	c.streamNumber++
	c.isJoined, c.hasAssignment, c.isHalfClosed, c.inherited = false, false, false, map[string]*heldRecord{}
	c.acknowledgements.take(true)
	join := &pb.ConsumeJoin{
		Group: c.group, Topics: c.topics(), Start: c.options.Start.position, Member: c.options.Member, CountAttempts: true,
		MinUnacknowledged:   clamp32(min(max(2*c.options.Concurrency, c.options.MaxRecords), maxUnacknowledged)),
		ProcessingTimeoutMs: milliseconds(min(c.options.MaxProcessingTime+time.Minute, maxProcessingTimeout)),
		MaxMessageBytes:     maxMessageBytes, Liveness: liveness(clientTimeout),
		ResumeToken: c.token, StreamNumber: c.streamNumber, Paused: c.pausedPartitions(),
		ProcessedDeliveryIds: slices.Collect(maps.Values(c.acknowledgements.unconfirmed)),
	}
	for _, p := range c.partitions {
		p.queue, p.isRecalled = nil, false
		join.HeldDeliveryIds = append(join.HeldDeliveryIds, deliveryIDs(p.begun)...)
		for _, record := range p.begun {
			c.inherited[string(record.DeliveryId)] = record
		}
	}
	c.stream = openStream[pb.ConsumeRecordsResponse](context.Background(), &c.retrier, pb.RecordService_ConsumeRecords_FullMethodName,
		&pb.ConsumeRecordsRequest{Kind: &pb.ConsumeRecordsRequest_Join{Join: join}},
		&pb.ConsumeRecordsRequest{Kind: &pb.ConsumeRecordsRequest_Heartbeat{Heartbeat: &pb.Heartbeat{}}})
}

func (c *consumer) recover(err error) {
	c.stream = nil
	switch {
	case c.isFinished():
	case c.retrier.retries(err):
		c.shutdown.monitor.enter(WorkerReconnecting, err)
		c.open()
	default:
		c.shutdown.abort(err)
	}
}

// receive takes a response, or nil at the end of the stream.
func (c *consumer) receive(response *pb.ConsumeRecordsResponse) {
	if response == nil {
		c.recover(c.stream.err)
		return
	}
	switch kind := response.Kind.(type) {
	case *pb.ConsumeRecordsResponse_Joined:
		c.join(kind.Joined)
	case *pb.ConsumeRecordsResponse_Records:
		c.enqueue(kind.Records)
	case *pb.ConsumeRecordsResponse_Assigned:
		c.assign(kind.Assigned.Positions)
	case *pb.ConsumeRecordsResponse_Recalled:
		for _, recalled := range kind.Recalled.Partitions {
			if p := c.partitions[partitionID{recalled.Topic, recalled.Partition}]; p != nil {
				p.isRecalled = true
				c.releaseQueue(p)
			}
		}
	case *pb.ConsumeRecordsResponse_Revoked:
		for _, position := range kind.Revoked.Positions {
			c.revoke(c.partition(position.Topic, position.Partition))
		}
		c.updatePauses()
	case *pb.ConsumeRecordsResponse_Acknowledged:
		c.retrier.reset()
		c.acknowledgements.confirm(kind.Acknowledged.DeliveryIds)
	case *pb.ConsumeRecordsResponse_Lost:
		c.log.Warn("tidemark: records will be processed again", "error", itemError(kind.Lost.Error))
		c.acknowledgements.confirm(kind.Lost.DeliveryIds)
		for _, id := range kind.Lost.DeliveryIds {
			c.lose(id)
		}
	case *pb.ConsumeRecordsResponse_AttemptStored:
		c.confirmReport(kind.AttemptStored)
	case *pb.ConsumeRecordsResponse_Gap:
		logGap(c.log.With("topic", kind.Gap.Topic), kind.Gap)
		if kind.Gap.Reason == pb.GapReason_GAP_REASON_TRUNCATED {
			// The offsets will belong to other records.
			p := c.partition(kind.Gap.Topic, kind.Gap.Partition)
			p.loseFrom(kind.Gap.ToOffset)
			p.forgetFailures()
			c.updatePauses()
		}
	case *pb.ConsumeRecordsResponse_TopicDeleted:
		c.log.Warn("tidemark: the topic was deleted, and the consumer waits until it is created again", "topic", kind.TopicDeleted.Topic)
		for _, p := range c.partitions {
			if p.topic == kind.TopicDeleted.Topic {
				c.revoke(p)
			}
		}
		c.updatePauses()
	case *pb.ConsumeRecordsResponse_Warning:
		logWarning(c.log, kind.Warning)
	case *pb.ConsumeRecordsResponse_Heartbeat:
		if c.isJoined {
			c.retrier.reset()
		}
	}
}

func (c *consumer) join(joined *pb.ConsumerJoined) {
	c.shutdown.monitor.enter(WorkerRunning, nil)
	if c.token == nil && c.options.OnReady != nil {
		c.options.OnReady()
	}
	wasJoined := c.isJoined
	c.token, c.isJoined, c.countsAttempts, c.retrier.hasLoggedIn = joined.ResumeToken, true, joined.CountsAttempts, true
	if !wasJoined {
		for _, p := range c.partitions {
			c.sendReport(p)
		}
	}
}

// lose takes a record that the broker no longer counts as this consumer's. It matters if a turn has that record.
func (c *consumer) lose(deliveryID []byte) {
	if record := c.inherited[string(deliveryID)]; record != nil {
		p := c.partitions[partitionID{record.Topic, record.Partition}]
		if p != nil && (slices.Contains(p.begun, record) || slices.Contains(p.queue, record)) {
			// The new stream may already have delivered the record again, so the others stay.
			p.lose(func(each *heldRecord) bool { return each == record })
			return
		}
	}
	if p := c.reporting(deliveryID); p != nil {
		p.loseFrom(0)
	}
}
