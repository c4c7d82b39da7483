package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	pb "orders/tidemark/v1"
)

// send stores one record. All attempts have the same ID, so the record is stored once.
func send(ctx context.Context, service pb.RecordServiceClient, topic string, key, value []byte) (*pb.RecordReceipt, error) {
	// The retries must end while the broker remembers the ID.
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	records := []*pb.NewRecord{{Id: rand.Text(), Key: key, Value: value}}
	var receipt *pb.RecordReceipt
	err := retry(ctx, func() error {
		ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
		defer cancel()
		response, err := service.ProduceRecords(ctx, &pb.ProduceRecordsRequest{Topic: topic, Records: records})
		if err != nil {
			return err
		}
		receipt = response.Receipts[0]
		if receipt.Error.GetRetriable() {
			return status.Error(codes.Unavailable, receipt.Error.Message)
		} else if receipt.Error != nil {
			return fmt.Errorf("%s: %s", receipt.Error.Name, receipt.Error.Message)
		}
		return nil
	})
	return receipt, err
}
