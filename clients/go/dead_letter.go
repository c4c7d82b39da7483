// Dead letters have the same headers and topic settings as those of the Node client.

package tidemark

import (
	"errors"
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	pb "tidemark/v1"
)

const deadLetterPrefix = "__dlq.errors."

// Brokers would delay, expire or drop a dead letter with one of these headers, so they get the prefix.
var headersWithEffect = []string{"tidemark.deliver.at", "tidemark.delay.ms", "tidemark.delay.level", "tidemark.job.id", expirationHeader}

func deadLetterTopic(client *Client, name string) *declaration {
	configs := map[string]string{"cleanup.policy": "delete", "max.message.bytes": "8388608", "retention.ms": "-1", "retention.bytes": "-1"}
	return NewTopic[[]byte](client, name, &TopicOptions{Partitions: 1, Configs: configs}).declaration
}

func deadLetterHeader(name string, value any) *pb.Header {
	return &pb.Header{Key: deadLetterPrefix + name, Value: fmt.Append(nil, value)}
}

// deadLetters returns the dead letter of a record, and one that only says where the record is.
func deadLetters(record *pb.ReceivedRecord, group string, attempt int, failure error) (whole, reference *pb.NewRecord) {
	reason := "deliveries exhausted"
	if isUnrecoverable(failure) {
		reason = "rejected"
	}
	origin := []*pb.Header{
		deadLetterHeader("topic", record.Topic),
		deadLetterHeader("partition", record.Partition),
		deadLetterHeader("offset", record.Offset),
		deadLetterHeader("group", group),
		deadLetterHeader("delivery.count", attempt),
		deadLetterHeader("reason", reason),
		deadLetterHeader("message", cutText(failure.Error(), 1000)),
	}
	var own []*pb.Header
	for _, header := range record.Headers {
		if slices.Contains(headersWithEffect, header.Key) {
			own = append(own, &pb.Header{Key: deadLetterPrefix + header.Key, Value: header.Value})
		} else if !slices.ContainsFunc(origin, func(each *pb.Header) bool { return each.Key == header.Key }) {
			own = append(own, header)
		}
	}
	whole = &pb.NewRecord{Key: record.Key, Value: record.Value, Headers: append(own, origin...)}
	return whole, &pb.NewRecord{Headers: append(origin, deadLetterHeader("omitted.bytes", proto.Size(record)))}
}

// storeDeadLetter finishes the failed record. No record may stop its partition, so a dead letter that the topic
// refuses is replaced by a reference.
func (t *turn) storeDeadLetter() error {
	c := t.consumer
	whole, reference := deadLetters(t.current[0].ReceivedRecord, c.group, t.attempt, t.failure)
	err := t.finishWith(whole)
	if errors.Is(err, ErrInvalidRequest) {
		c.log.Error("tidemark: a dead letter was refused, so only the position of its record is stored", "error", err)
		err = t.finishWith(reference)
	}
	return err
}

func (t *turn) finishWith(letter *pb.NewRecord) error {
	c := t.consumer
	if c.isTransactional {
		return t.commit(t.current, recordContent(c.deadLetters, nil, letter))
	}
	_, err := c.client.send(t.ctx, c.deadLetters, nil, pb.Acks_ACKS_ALL, letter)
	if err == nil {
		t.acknowledge()
	}
	return err
}
