package main

import (
	"context"
	"fmt"
	"log"

	pb "orders/tidemark/v1"
)

// read processes each record of a topic once, from the oldest, and follows the topic until ctx ends.
func read(ctx context.Context, service pb.RecordServiceClient, topic string, process func(*pb.ReceivedRecord) error) error {
	var token []byte
	return retry(ctx, func() error {
		call, cancel := context.WithCancel(ctx)
		defer cancel()
		stream, err := service.ReadRecords(call, &pb.ReadRecordsRequest{
			Topic: topic, Follow: true, ResumeToken: token, Liveness: &pb.Liveness{HeartbeatIntervalMs: heartbeatMs},
		})
		if err != nil {
			return err
		}
		for {
			response, err := receive(stream, cancel)
			if ctx.Err() != nil {
				return nil
			} else if err != nil {
				return err
			}
			if response.GetGap() != nil || response.GetWarning() != nil {
				log.Print(response.Kind)
			}
			for _, record := range response.GetRecords().GetRecords() {
				if err := process(record); err != nil {
					// The error is not wrapped, because a retry would repeat the records before this one.
					return fmt.Errorf("partition %d, offset %d: %v", record.Partition, record.Offset, err)
				}
			}
			if len(response.ResumeToken) > 0 {
				token = response.ResumeToken
			}
		}
	})
}
