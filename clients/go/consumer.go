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
	client       *Client
	topic, group string
	options      ProcessOptions
	handler      recordHandler
	deadLetters  *declaration
	log          *slog.Logger
	changed      wakeup

	mu       sync.Mutex
	shutdown *shutdown
	retrier  retrier
	// stream is nil after a final error, and after the consumer has left.
	stream       *stream[pb.ConsumeRecordsRequest, pb.ConsumeRecordsResponse]
	streamNumber int32
	token        []byte
	isJoined     bool
	isHalfClosed bool
	// restart is the reason why a turn needs the records again from the committed offsets.
	restart error
	// inherited holds the records that were being processed when the stream was opened, by their IDs.
	inherited        map[string]*heldRecord
	acknowledgements acknowledgements
	partitions       map[int32]*partition
	ready            []*partition // These wait for a turn.
	turns            int
	paused           []int32 // The broker knows that these are paused.
}

func newConsumer(client *Client, topic, group string, o ProcessOptions, handler recordHandler) *consumer {
	return &consumer{
		client: client, topic: topic, group: client.options.fullName(group), options: o, handler: handler,
		deadLetters:      deadLetterTopic(client, o.DeadLetterTopic),
		log:              client.log.With("topic", topic, "group", group),
		changed:          newWakeup(),
		retrier:          retrier{client: client, operation: "consume " + topic},
		acknowledgements: acknowledgements{unconfirmed: map[string][]byte{}},
		partitions:       map[int32]*partition{},
	}
}

func (c *consumer) run(shutdown *shutdown) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.shutdown = shutdown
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
	}
	for _, p := range c.partitions {
		p.forgetFailures()
	}
	if c.stream != nil {
		c.stream.abort()
	}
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
	if len(ids) > 0 {
		c.send(&pb.ConsumeRecordsRequest{Kind: &pb.ConsumeRecordsRequest_Acknowledge{Acknowledge: &pb.DeliveryIds{DeliveryIds: ids}}})
	}
	if timer.Stop(); !nextAt.IsZero() {
		timer.Reset(time.Until(nextAt))
	}
	if c.isFinished() && !c.isHalfClosed {
		c.isHalfClosed = true
		c.stream.closeSend()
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
	c.isJoined, c.isHalfClosed, c.inherited = false, false, map[string]*heldRecord{}
	c.acknowledgements.take(true)
	join := &pb.ConsumeJoin{
		Group: c.group, Topics: []string{c.topic}, Start: c.options.Start.position, Member: c.options.Member,
		MinUnacknowledged:   clamp32(min(max(2*c.options.Concurrency, c.handler.maxRecords), maxUnacknowledged)),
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
		if c.token == nil && c.options.OnReady != nil {
			c.options.OnReady()
		}
		c.token, c.isJoined = kind.Joined.ResumeToken, true
	case *pb.ConsumeRecordsResponse_Records:
		c.enqueue(kind.Records)
	case *pb.ConsumeRecordsResponse_Assigned:
		for _, position := range kind.Assigned.Positions {
			c.partition(position.Partition)
		}
		c.updatePauses()
	case *pb.ConsumeRecordsResponse_Recalled:
		for _, recalled := range kind.Recalled.Partitions {
			p := c.partition(recalled.Partition)
			p.isRecalled = true
			c.releaseQueue(p)
		}
	case *pb.ConsumeRecordsResponse_Revoked:
		for _, position := range kind.Revoked.Positions {
			p := c.partition(position.Partition)
			p.loseFrom(0)
			p.forgetFailures()
		}
		c.updatePauses()
	case *pb.ConsumeRecordsResponse_Acknowledged:
		c.retrier.reset()
		c.acknowledgements.confirm(kind.Acknowledged.DeliveryIds)
	case *pb.ConsumeRecordsResponse_Lost:
		c.log.Warn("tidemark: records will be processed again", "error", itemError(kind.Lost.Error))
		c.acknowledgements.confirm(kind.Lost.DeliveryIds)
		for _, id := range kind.Lost.DeliveryIds {
			if record := c.inherited[string(id)]; record != nil {
				c.partition(record.Partition).lose(func(each *heldRecord) bool { return each == record })
			}
		}
	case *pb.ConsumeRecordsResponse_Gap:
		logGap(c.log, kind.Gap)
		if kind.Gap.Reason == pb.GapReason_GAP_REASON_TRUNCATED {
			c.partition(kind.Gap.Partition).loseFrom(kind.Gap.ToOffset)
		}
	case *pb.ConsumeRecordsResponse_TopicDeleted:
		c.log.Warn("tidemark: the topic was deleted, and the consumer waits until it is created again")
	case *pb.ConsumeRecordsResponse_Warning:
		logWarning(c.log, kind.Warning)
	case *pb.ConsumeRecordsResponse_Heartbeat:
		if c.isJoined {
			c.retrier.reset()
		}
	}
}
