package main

import (
	"context"
	"fmt"
	"log"
	"maps"
	"slices"

	pb "orders/tidemark/v1"
)

const maxUnacknowledged = 1000

// consume processes records as a member of a group. It leaves the group when ctx ends.
func consume(ctx context.Context, service pb.RecordServiceClient, group, topic string, process func(*pb.ReceivedRecord) error) error {
	type request = pb.ConsumeRecordsRequest
	var token []byte
	var number int32
	processed := map[string][]byte{} // The broker has not confirmed these acknowledgements yet.
	forget := func(ids [][]byte) {
		for _, id := range ids {
			delete(processed, string(id))
		}
	}
	return retry(ctx, func() error {
		// The call outlives ctx, so that the last acknowledgements are stored.
		call, cancel := context.WithCancel(context.WithoutCancel(ctx))
		defer cancel()
		stream, err := service.ConsumeRecords(call)
		if err != nil {
			return err
		}
		number++
		requests := make(chan *request, maxUnacknowledged)
		requests <- &request{Kind: &pb.ConsumeRecordsRequest_Join{Join: &pb.ConsumeJoin{
			Group: group, Topics: []string{topic}, MaxUnacknowledged: maxUnacknowledged, Liveness: liveness,
			ResumeToken: token, StreamNumber: number, ProcessedDeliveryIds: slices.Collect(maps.Values(processed)),
		}}}
		go sendAll(stream, requests, &request{Kind: &pb.ConsumeRecordsRequest_Heartbeat{}})

		for ctx.Err() == nil {
			response, err := receive(stream, cancel)
			if err != nil {
				return err
			}
			switch kind := response.Kind.(type) {
			case *pb.ConsumeRecordsResponse_Joined:
				token = kind.Joined.ResumeToken
			case *pb.ConsumeRecordsResponse_Records:
				for _, record := range kind.Records.Records {
					if ctx.Err() != nil {
						break
					}
					if err := process(record); err != nil {
						return fmt.Errorf("partition %d, offset %d: %w", record.Partition, record.Offset, err)
					}
					processed[string(record.DeliveryId)] = record.DeliveryId
					ids := &pb.DeliveryIds{DeliveryIds: [][]byte{record.DeliveryId}}
					select {
					case requests <- &request{Kind: &pb.ConsumeRecordsRequest_Acknowledge{Acknowledge: ids}}:
					default:
						cancel() // The connection takes nothing. The next stream acknowledges the record.
					}
				}
			case *pb.ConsumeRecordsResponse_Acknowledged:
				forget(kind.Acknowledged.DeliveryIds)
			case *pb.ConsumeRecordsResponse_Lost:
				forget(kind.Lost.DeliveryIds)
				log.Print(kind.Lost.Error)
			case *pb.ConsumeRecordsResponse_Gap, *pb.ConsumeRecordsResponse_TopicDeleted, *pb.ConsumeRecordsResponse_Warning:
				log.Print(response)
			}
		}
		close(requests) // This leaves the group, so that other members take over at once.
		return awaitEnd(stream, cancel)
	})
}
