// Holds readers, consumers, workers and producers open, each on its own connection, and opens them again if
// they end. Each line of input is answered with their state, which src/overload/phase.ts describes.
package main

import (
	"context"
	"fmt"
	"math/rand"
	"net"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	pb "tidemark/v1"
)

const (
	openInterval = time.Second / 150
	minBackoff   = 500 * time.Millisecond
	maxBackoff   = 10 * time.Second
)

type streamStates struct {
	Open  int            `json:"open"`
	Ended map[string]int `json:"ended"`
}

type heldStream struct {
	conn         *grpc.ClientConn
	topic, group string
	// Is called when the broker has accepted the stream.
	onOpen func()
}

// Each runs a stream until it ends. An error of Send is returned by the next Recv.
var streamKinds = []struct {
	name string
	run  func(heldStream, context.Context) error
}{{"reader", heldStream.read}, {"consumer", heldStream.consume}, {"worker", heldStream.work}, {"producer", heldStream.produce}}

var fromLatest = &pb.StartPosition{Kind: &pb.StartPosition_Latest{Latest: &pb.Latest{}}}

// -topic can list several topics. The streams use them in turn, as they do the addresses of -grpc.
func holdStreams(count int) {
	var lock sync.Mutex
	open, ended := 0, map[string]int{}
	addresses, topics := strings.Split(*grpcServers, ","), strings.Split(*topic, ",")
	dial := func(ctx context.Context, address string) (net.Conn, error) {
		return dialFromSource(ctx, "tcp", address)
	}
	for i := range count {
		conn, err := grpc.NewClient("passthrough:///"+addresses[i/len(streamKinds)%len(addresses)],
			grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithContextDialer(dial))
		must(err)
		kind := streamKinds[i%len(streamKinds)]
		stream := heldStream{conn: conn, topic: topics[i/len(streamKinds)/len(addresses)%len(topics)], group: fmt.Sprint("group-", i)}
		go func() {
			time.Sleep(time.Duration(i) * openInterval)
			for backoff := minBackoff; ; backoff = min(2*backoff, maxBackoff) {
				wasOpen := false
				stream.onOpen = func() {
					lock.Lock()
					defer lock.Unlock()
					open, wasOpen, backoff = open+1, true, minBackoff
				}
				ctx, cancel := context.WithCancel(background)
				err := kind.run(stream, ctx)
				cancel()
				if wasOpen {
					lock.Lock()
					open--
					ended[kind.name+": "+strings.TrimPrefix(err.Error(), "rpc error: code = ")]++
					lock.Unlock()
				}
				time.Sleep(backoff/2 + time.Duration(rand.Int63n(int64(backoff))))
			}
		}()
	}
	answerLines(func(struct{}) streamStates {
		lock.Lock()
		defer lock.Unlock()
		defer clear(ended)
		return streamStates{open, byKind(ended)}
	})
}

func (h heldStream) read(ctx context.Context) error {
	stream, err := pb.NewRecordServiceClient(h.conn).ReadRecords(ctx, &pb.ReadRecordsRequest{Topic: h.topic, Follow: true, Start: fromLatest})
	for err == nil {
		var response *pb.ReadRecordsResponse
		if response, err = stream.Recv(); response.GetStarted() != nil {
			h.onOpen()
		}
	}
	return err
}

func (h heldStream) consume(ctx context.Context) error {
	stream, err := pb.NewRecordServiceClient(h.conn).ConsumeRecords(ctx)
	if err != nil {
		return err
	}
	join := &pb.ConsumeJoin{Group: h.group, Member: "only", Topics: []string{h.topic}, Start: fromLatest}
	stream.Send(&pb.ConsumeRecordsRequest{Kind: &pb.ConsumeRecordsRequest_Join{Join: join}})
	for {
		response, err := stream.Recv()
		if err != nil {
			return err
		}
		if response.GetJoined() != nil {
			h.onOpen()
		}
		var handled pb.DeliveryIds
		for _, record := range response.GetRecords().GetRecords() {
			handled.DeliveryIds = append(handled.DeliveryIds, record.DeliveryId)
		}
		if handled.DeliveryIds != nil {
			stream.Send(&pb.ConsumeRecordsRequest{Kind: &pb.ConsumeRecordsRequest_Acknowledge{Acknowledge: &handled}})
		}
	}
}

func (h heldStream) work(ctx context.Context) error {
	stream, err := pb.NewQueueServiceClient(h.conn).ProcessJobs(ctx)
	if err != nil {
		return err
	}
	stream.Send(&pb.ProcessJobsRequest{Kind: &pb.ProcessJobsRequest_Start{Start: &pb.WorkerStart{Queue: queueOf(h.topic)}}})
	for {
		response, err := stream.Recv()
		if err != nil {
			return err
		}
		if response.GetStarted() != nil {
			h.onOpen()
		}
		if job := response.GetJob(); job != nil {
			results := []*pb.JobResult{{DeliveryId: job.DeliveryId, Outcome: &pb.JobResult_Completed{Completed: &pb.CompleteJob{}}}}
			stream.Send(&pb.ProcessJobsRequest{Kind: &pb.ProcessJobsRequest_Update{Update: &pb.WorkerUpdate{Results: results}}})
		}
	}
}

func (h heldStream) produce(ctx context.Context) error {
	stream, err := pb.NewRecordServiceClient(h.conn).ProduceRecordStream(ctx)
	if err == nil {
		stream.Send(&pb.ProduceRecordStreamRequest{Kind: &pb.ProduceRecordStreamRequest_Start{Start: &pb.ProducerStart{Topics: []string{h.topic}}}})
	}
	for err == nil {
		var response *pb.ProduceRecordStreamResponse
		if response, err = stream.Recv(); response.GetStarted() != nil {
			h.onOpen()
		}
	}
	return err
}
