// The stub broker of an offline client remembers writes, and returns them in reads and lists.

package tidemarktest

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"path"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	pb "tidemark/v1"
)

type stubBroker struct {
	pb.UnimplementedAdminServiceServer
	pb.UnimplementedRecordServiceServer
	pb.UnimplementedQueueServiceServer
	delivery atomic.Pointer[delivery]

	mu      sync.Mutex
	records map[string][]*pb.ReceivedRecord // The keys are topics.
	jobs    map[string][]*pb.JobInfo        // The keys are queues.
}

func newStubBroker() (*stubBroker, *grpc.Server) {
	b := &stubBroker{records: map[string][]*pb.ReceivedRecord{}, jobs: map[string][]*pb.JobInfo{}}
	server := grpc.NewServer(grpc.MaxRecvMsgSize(math.MaxInt32),
		grpc.UnaryInterceptor(func(ctx context.Context, request any, info *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
			b.mu.Lock() // So the methods with a single response need no lock of their own.
			defer b.mu.Unlock()
			response, err := handle(ctx, request)
			return response, withAdvice(info.FullMethod, err)
		}),
		grpc.StreamInterceptor(func(server any, stream grpc.ServerStream, info *grpc.StreamServerInfo, handle grpc.StreamHandler) error {
			return withAdvice(info.FullMethod, handle(server, stream))
		}))
	pb.RegisterAdminServiceServer(server, b)
	pb.RegisterRecordServiceServer(server, b)
	pb.RegisterQueueServiceServer(server, b)
	return b, server
}

// withAdvice replaces the status UNIMPLEMENTED, which the library would take for an outage of a proxy.
func withAdvice(method string, err error) error {
	if status.Code(err) == codes.Unimplemented {
		return status.Errorf(codes.FailedPrecondition, "an offline client cannot call %s; use tidemarktest.Connect", path.Base(method))
	}
	return err
}

// store and add need mu.
func (b *stubBroker) store(topic string, partition int32, records ...*pb.NewRecord) (receipts []*pb.RecordReceipt) {
	for _, record := range records {
		offset := int64(len(b.records[topic]))
		b.records[topic] = append(b.records[topic], &pb.ReceivedRecord{
			Topic: topic, Partition: partition, Offset: offset, Key: record.Key, Value: record.Value, Headers: record.Headers,
			TimestampMs: cmp.Or(record.GetTimestampMs(), time.Now().UnixMilli()),
		})
		receipts = append(receipts, &pb.RecordReceipt{Partition: partition, Offset: offset})
		b.noteDeadLetter(topic, record)
	}
	return receipts
}

func (b *stubBroker) add(queue string, job *pb.NewJob) (id string) {
	info := &pb.JobInfo{
		Reference: "any", State: pb.QueueJobState_QUEUE_JOB_STATE_WAITING, Topic: queue, Data: job.Data, Headers: job.Headers,
		Id: cmp.Or(job.Id, fmt.Sprint("job-", len(b.jobs[queue]))), Key: job.Key, Name: job.Name, Revision: job.Revision,
	}
	if job.Due != nil {
		info.State = pb.QueueJobState_QUEUE_JOB_STATE_DELAYED
		info.DueAtMs = proto.Int64(cmp.Or(job.GetDeliverAtMs(), time.Now().UnixMilli()+job.GetDelayMs()+job.GetDebounceMs()))
	}
	b.jobs[queue] = append(b.jobs[queue], info)
	return info.Id
}

func (b *stubBroker) ListTopics(context.Context, *pb.ListTopicsRequest) (*pb.ListTopicsResponse, error) {
	return &pb.ListTopicsResponse{}, nil
}

func (b *stubBroker) CreateTopic(context.Context, *pb.CreateTopicRequest) (*pb.CreateTopicResponse, error) {
	return &pb.CreateTopicResponse{}, nil
}

func (b *stubBroker) DeclareQueue(context.Context, *pb.DeclareQueueRequest) (*pb.DeclareQueueResponse, error) {
	return &pb.DeclareQueueResponse{}, nil
}

func (b *stubBroker) ProduceRecords(_ context.Context, request *pb.ProduceRecordsRequest) (*pb.ProduceRecordsResponse, error) {
	return &pb.ProduceRecordsResponse{Receipts: b.store(request.Topic, request.GetPartition(), request.Records...)}, nil
}

func (b *stubBroker) ProduceRecordStream(stream pb.RecordService_ProduceRecordStreamServer) error {
	return respond(b, stream, func(request *pb.ProduceRecordStreamRequest) []*pb.ProduceRecordStreamResponse {
		var response pb.ProduceRecordStreamResponse
		if write := request.GetWrite(); write != nil {
			result := &pb.WriteResult{Receipts: b.store(write.Topic, write.GetPartition(), write.Records...)}
			response.Kind = &pb.ProduceRecordStreamResponse_Result{Result: result}
		} else if request.GetStart() != nil {
			response.Kind = &pb.ProduceRecordStreamResponse_Started{Started: &pb.ProducerStarted{}}
		}
		return []*pb.ProduceRecordStreamResponse{&response}
	})
}

func (b *stubBroker) CommitTransaction(_ context.Context, request *pb.CommitTransactionRequest) (*pb.CommitTransactionResponse, error) {
	for _, write := range request.Writes {
		b.store(write.Topic, write.GetPartition(), write.Records...)
	}
	if request.GetConsumed() != nil {
		b.delivery.Load().finish()
	}
	return &pb.CommitTransactionResponse{}, nil
}

func (b *stubBroker) ReadRecords(request *pb.ReadRecordsRequest, stream pb.RecordService_ReadRecordsServer) error {
	b.mu.Lock()
	records := &pb.ReceivedRecords{Records: b.records[request.Topic]}
	b.mu.Unlock()
	if request.Follow {
		return status.Error(codes.Unimplemented, "")
	}
	return cmp.Or(
		stream.Send(&pb.ReadRecordsResponse{Kind: &pb.ReadRecordsResponse_Records{Records: records}}),
		stream.Send(&pb.ReadRecordsResponse{Kind: &pb.ReadRecordsResponse_CaughtUp{CaughtUp: &pb.CaughtUp{}}}))
}

func (b *stubBroker) AddJobs(_ context.Context, request *pb.AddJobsRequest) (*pb.AddJobsResponse, error) {
	response := &pb.AddJobsResponse{}
	for _, job := range request.Jobs {
		response.Results = append(response.Results, &pb.AddJobResult{Id: b.add(request.Queue, job)})
	}
	return response, nil
}

func (b *stubBroker) AddFlow(_ context.Context, request *pb.AddFlowRequest) (*pb.AddFlowResponse, error) {
	response := &pb.AddFlowResponse{}
	for _, node := range request.Jobs {
		response.Id = cmp.Or(response.Id, b.add(node.Queue, node.Job))
	}
	return response, nil
}

// ListQueueJobs returns all jobs on the first page, whatever their state.
func (b *stubBroker) ListQueueJobs(_ context.Context, request *pb.ListQueueJobsRequest) (*pb.ListQueueJobsResponse, error) {
	if request.After != "" {
		return &pb.ListQueueJobsResponse{}, nil
	}
	return &pb.ListQueueJobsResponse{Jobs: b.jobs[request.Queue]}, nil
}
