package tidemark

import (
	"context"
	"crypto/rand"
	"errors"
	"maps"

	"google.golang.org/grpc/codes"

	pb "tidemark/v1"
)

// Acks says which replicas must have a record before it counts as stored. The zero value means [AcksAll].
type Acks string

const (
	// AcksAll waits for all in-sync replicas, so the record survives the failure of a broker. While the partition
	// has fewer of them than the topic's min.insync.replicas, writes are retried until SendTimeout.
	AcksAll Acks = "all"
	// AcksLeader waits for the partition's leader. A failure can lose the record, or store it twice.
	AcksLeader Acks = "1"
	// AcksNone waits only until a broker has received the record, which can be lost without an error.
	AcksNone Acks = "0"
)

func (a Acks) toProto() (pb.Acks, error) {
	switch a {
	case "", AcksAll:
		return pb.Acks_ACKS_ALL, nil
	case AcksLeader:
		return pb.Acks_ACKS_LEADER, nil
	case AcksNone:
		return pb.Acks_ACKS_NONE, nil
	}
	return 0, invalid("Acks is %q; use AcksAll, AcksLeader or AcksNone", a)
}

// TopicOptions configures [NewTopic].
type TopicOptions struct {
	// Partitions and ReplicationFactor apply when the topic is created. The defaults are the cluster's.
	Partitions, ReplicationFactor int
	// Configs holds settings such as "retention.ms", which apply when the topic is created.
	Configs map[string]string
	// Acks applies to Send and to producers. Transactions and dead letters always use [AcksAll].
	Acks  Acks
	Codec Codec
}

// Topic is a log of records whose data has the type T.
type Topic[T any] struct {
	client   *Client
	name     string
	acks     Acks
	codec    Codec
	creation *pb.CreateTopicRequest
	*declaration
}

// NewTopic returns a handle to a topic. The first write or consumer of each handle creates the topic if it
// is missing, so keep the handle.
func NewTopic[T any](client *Client, name string, options *TopicOptions) *Topic[T] {
	o := orZero(options)
	request := &pb.CreateTopicRequest{
		Topic: client.options.fullName(name), Configs: maps.Clone(o.Configs),
		PartitionCount: clamp32(o.Partitions), ReplicationFactor: clamp32(o.ReplicationFactor),
	}
	create := func(ctx context.Context) error {
		if err := client.createTopic(ctx, request); !errors.Is(err, ErrPermissionDenied) {
			return err
		}
		return nil // The topic may only be hidden from this user. The write or read names the ACL that it needs.
	}
	return &Topic[T]{client, name, o.Acks, o.Codec, request, newDeclaration(request.Topic, create)}
}

// Name returns the topic's name, without the client's namespace.
func (t *Topic[T]) Name() string { return t.name }

// Encode returns the value that the topic's codec would store for the data, or nil for a tombstone.
func (t *Topic[T]) Encode(data T) ([]byte, error) { return encode(t.codec, data) }

// Create creates the topic now, unless it exists. An existing topic keeps its partitions and settings.
func (t *Topic[T]) Create(ctx context.Context) error {
	ctx, cancel := t.client.withSendTimeout(ctx)
	defer cancel()
	return t.client.createTopic(ctx, t.creation)
}

// createTopic looks for the topic first, so that an application needs no permission to create it. Unlike a
// description, a list does not wait for the leaders of the partitions.
func (c *Client) createTopic(ctx context.Context, request *pb.CreateTopicRequest) error {
	list := &pb.ListTopicsResponse{}
	err := c.invoke(ctx, call{
		method: pb.AdminService_ListTopics_FullMethodName, firstAttempt: shortAttempt,
		request: &pb.ListTopicsRequest{Prefix: request.Topic, PageSize: 1}, response: list,
	})
	if err != nil {
		return err
	}
	if len(list.Topics) > 0 && list.Topics[0].Topic == request.Topic {
		if count := list.Topics[0].PartitionCount; count < request.PartitionCount {
			c.log.Warn("tidemark: the topic already exists with fewer partitions; use `tidemark topic add-partitions`",
				"topic", request.Topic, "partitions", count, "wanted", request.PartitionCount)
		}
		return nil
	}
	err = c.invoke(ctx, call{
		method: pb.AdminService_CreateTopic_FullMethodName, firstAttempt: longAttempt,
		request: request, response: &pb.CreateTopicResponse{},
	})
	if detailsOf(err).Code == codes.AlreadyExists {
		return nil
	}
	return err
}

// Send stores one record, and returns when it is stored. It retries until ctx ends or SendTimeout has passed;
// the record may then be stored or not. All attempts carry the same ID, so the record is stored once, unless
// partitions are added between two of them. Concurrent calls are stored in any order.
//
// The error is [ErrUnavailable] after SendTimeout, and [ErrInvalidRequest] if the data cannot be encoded or the
// record is too large.
func (t *Topic[T]) Send(ctx context.Context, data T, options *SendOptions) (Receipt, error) {
	acks, err := t.acks.toProto()
	if err != nil {
		return Receipt{}, err
	}
	o := orZero(options)
	id := o.ID
	o.ID = ""
	record, watching, err := t.prepare(ctx, data, o)
	if err != nil {
		return Receipt{}, err
	}
	record.Id = id
	ctx, cancel := t.client.withSendTimeout(ctx)
	defer cancel()
	receipt, err := t.client.send(ctx, t.declaration, o.partition(), acks, record)
	watching.report(err)
	return receipt, err
}

func (c *Client) send(ctx context.Context, topic *declaration, partition *int32, acks pb.Acks, record *pb.NewRecord) (Receipt, error) {
	if record.Id == "" {
		record.Id = rand.Text()
	}
	request := &pb.ProduceRecordsRequest{Topic: topic.fullName, Partition: partition, Acks: acks, Records: []*pb.NewRecord{record}}
	response := &pb.ProduceRecordsResponse{}
	err := withDeclared(ctx, func() error {
		return c.invoke(ctx, call{
			method: pb.RecordService_ProduceRecords_FullMethodName, firstAttempt: shortAttempt,
			request: request, response: response, check: func() error {
				if count := len(response.Receipts); count != 1 {
					return unavailable("the response has %d receipts instead of 1", count)
				}
				return itemError(response.Receipts[0].Error)
			},
		})
	}, topic)
	if err != nil {
		return Receipt{}, err
	}
	return receiptOf(response.Receipts[0]), nil
}
