package main

import (
	"context"
	"fmt"

	"google.golang.org/protobuf/proto"
	pb "orders/tidemark/v1"
)

const maxPendingWrites, writeRecords, writeBytes = 8, 500, 256 << 10

// produce stores each record of a buffered channel once and in order, until the channel is closed.
func produce(ctx context.Context, service pb.RecordServiceClient, topic string, records <-chan *pb.NewRecord) error {
	type request = pb.ProduceRecordStreamRequest
	var token []byte
	var pending []*request // These writes have no result yet.
	return retry(ctx, func() error {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		stream, err := service.ProduceRecordStream(ctx)
		if err != nil {
			return err
		}
		requests := make(chan *request, maxPendingWrites)
		requests <- &request{Kind: &pb.ProduceRecordStreamRequest_Start{Start: &pb.ProducerStart{
			Topics: []string{topic}, ResumeToken: token, ResendCount: int32(len(pending)), Liveness: liveness,
		}}}
		go sendAll(stream, requests, &request{Kind: &pb.ProduceRecordStreamRequest_Heartbeat{}})

		for started := false; ; {
			if started && (len(pending) == 0 || len(pending) < maxPendingWrites && len(records) > 0) {
				batch := takeBatch(ctx, records)
				if len(batch) == 0 {
					close(requests)
					return awaitEnd(stream, cancel)
				}
				write := &pb.TopicRecords{Topic: topic, Records: batch}
				pending = append(pending, &request{Kind: &pb.ProduceRecordStreamRequest_Write{Write: write}})
				requests <- pending[len(pending)-1]
				continue
			}
			response, err := receive(stream, cancel)
			if err != nil {
				return err
			}
			switch kind := response.Kind.(type) {
			case *pb.ProduceRecordStreamResponse_Started:
				token, started = kind.Started.ResumeToken, true
				for _, write := range pending {
					requests <- write
				}
			case *pb.ProduceRecordStreamResponse_Result:
				token, pending = kind.Result.ResumeToken, pending[1:]
				for _, receipt := range kind.Result.Receipts {
					if receipt.Error != nil {
						return fmt.Errorf("%s: %s", receipt.Error.Name, receipt.Error.Message)
					}
				}
			}
		}
	})
}

// takeBatch waits for one record and adds those that are ready. It returns none if the input or ctx has ended.
func takeBatch(ctx context.Context, records <-chan *pb.NewRecord) (batch []*pb.NewRecord) {
	for size := 0; len(batch) == 0 || len(records) > 0 && len(batch) < writeRecords && size < writeBytes; {
		select {
		case record, isOpen := <-records:
			if !isOpen {
				return batch
			}
			batch, size = append(batch, record), size+proto.Size(record)
		case <-ctx.Done():
			return batch
		}
	}
	return batch
}
