// The stub broker delivers one made-up job or record, and notes the outcome that the library reports.

package tidemarktest

import (
	"cmp"
	"context"
	"errors"
	"io"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"tidemark"
	pb "tidemark/v1"
)

var (
	errFailed    = errors.New("the attempt has failed outside the handler; the log has the cause")
	errPostponed = errors.New("the attempt was postponed")
	errNoWorkers = status.Error(codes.FailedPrecondition, "an offline client runs no workers; use tidemarktest.RunJob, RunRecord or Connect")
)

// respond handles each request with mu held, until the client closes its side. The library ignores an empty
// response, which therefore serves as a heartbeat.
func respond[Request, Response any](b *stubBroker, stream grpc.BidiStreamingServer[Request, Response], handle func(*Request) []*Response) error {
	for {
		request, err := stream.Recv()
		if err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}
		b.mu.Lock()
		responses := handle(request)
		b.mu.Unlock()
		for _, response := range responses {
			if err := stream.Send(response); err != nil {
				return err
			}
		}
	}
}

func (b *stubBroker) ProcessJobs(stream pb.QueueService_ProcessJobsServer) error {
	d := b.delivery.Load()
	if d == nil || d.job == nil {
		return errNoWorkers
	}
	return respond(b, stream, func(request *pb.ProcessJobsRequest) []*pb.ProcessJobsResponse {
		if start := request.GetStart(); start != nil {
			started := &pb.ProcessJobsResponse{Kind: &pb.ProcessJobsResponse_Started{Started: &pb.WorkerStarted{ResumeToken: []byte("token")}}}
			if start.Resume != nil { // A debugger has paused the test.
				return []*pb.ProcessJobsResponse{started}
			}
			return []*pb.ProcessJobsResponse{started, {Kind: &pb.ProcessJobsResponse_Job{Job: d.job}}}
		}
		for _, report := range request.GetUpdate().GetReports() {
			if d.outcome.Logs = append(d.outcome.Logs, report.Logs...); len(report.Progress) > 0 {
				d.outcome.Progress = report.Progress
			}
		}
		confirmed := &pb.ConfirmedResults{}
		for _, result := range request.GetUpdate().GetResults() {
			b.applyResult(d, result)
			confirmed.Results = append(confirmed.Results, &pb.ConfirmedResult{DeliveryId: result.DeliveryId})
		}
		return []*pb.ProcessJobsResponse{{Kind: &pb.ProcessJobsResponse_Confirmed{Confirmed: confirmed}}}
	})
}

func (b *stubBroker) applyResult(d *delivery, result *pb.JobResult) {
	defer d.finish()
	switch outcome := result.Outcome.(type) {
	case *pb.JobResult_Failed:
		d.outcome.Err, d.outcome.Unrecoverable = errors.New(outcome.Failed.Error), outcome.Failed.GetUnrecoverable()
	case *pb.JobResult_Released:
		d.outcome.Err, d.outcome.Postponed = errPostponed, true
	case *pb.JobResult_Completed:
		d.outcome.Result = outcome.Completed.Value
		for _, followUp := range outcome.Completed.Jobs {
			b.add(followUp.Queue, followUp.Job)
		}
		for _, followUp := range outcome.Completed.Records {
			b.store(followUp.Topic, 0, &pb.NewRecord{Key: []byte(followUp.Key), Value: followUp.Value, Headers: followUp.Headers})
		}
	}
}

func (b *stubBroker) GetChildren(context.Context, *pb.GetChildrenRequest) (*pb.GetChildrenResponse, error) {
	response := &pb.GetChildrenResponse{}
	for _, child := range cmp.Or(b.delivery.Load(), &delivery{}).children {
		info := &pb.ChildInfo{Queue: child.Queue, Id: child.ID, Optional: child.Optional, Result: child.Result, Reason: child.Reason}
		switch child.State {
		case tidemark.JobDead:
			info.State = pb.ChildState_CHILD_STATE_DEAD
		case tidemark.JobCancelled:
			info.State = pb.ChildState_CHILD_STATE_CANCELLED
		default:
			info.State = pb.ChildState_CHILD_STATE_COMPLETED
		}
		response.Children = append(response.Children, info)
	}
	return response, nil
}

func (b *stubBroker) ConsumeRecords(stream pb.RecordService_ConsumeRecordsServer) error {
	d := b.delivery.Load()
	if d == nil || d.record == nil {
		return errNoWorkers
	}
	return respond(b, stream, func(request *pb.ConsumeRecordsRequest) []*pb.ConsumeRecordsResponse {
		var response pb.ConsumeRecordsResponse
		switch kind := request.Kind.(type) {
		case *pb.ConsumeRecordsRequest_Join:
			response.Kind = &pb.ConsumeRecordsResponse_Joined{Joined: &pb.ConsumerJoined{ResumeToken: []byte("token"), CountsAttempts: true}}
			if len(kind.Join.ResumeToken) == 0 {
				d.record.Topic = kind.Join.Topics[0]
				records := &pb.ReceivedRecords{DeliveryId: d.record.DeliveryId, Records: []*pb.ReceivedRecord{d.record}}
				return []*pb.ConsumeRecordsResponse{&response, {Kind: &pb.ConsumeRecordsResponse_Records{Records: records}}}
			}
		case *pb.ConsumeRecordsRequest_Acknowledge:
			response.Kind = &pb.ConsumeRecordsResponse_Acknowledged{Acknowledged: kind.Acknowledge}
			d.finish()
		case *pb.ConsumeRecordsRequest_Attempt:
			response.Kind = &pb.ConsumeRecordsResponse_AttemptStored{AttemptStored: kind.Attempt}
			if d.outcome.Err, d.outcome.Postponed = errFailed, kind.Attempt.GetPostponed() != nil; d.outcome.Postponed {
				d.outcome.Err = errPostponed
			}
			d.finish()
		}
		return []*pb.ConsumeRecordsResponse{&response}
	})
}

// noteDeadLetter looks at each stored record. The topic can have the client's namespace.
func (b *stubBroker) noteDeadLetter(topic string, record *pb.NewRecord) {
	d := b.delivery.Load()
	for _, header := range record.Headers {
		if d != nil && strings.HasSuffix(topic, deadLetterTopic) && header.Key == "__dlq.errors.message" {
			d.outcome.Err, d.outcome.Unrecoverable = errors.New(string(header.Value)), true
		}
	}
}
