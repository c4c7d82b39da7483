// Plain gRPC with nothing but generated stubs and default settings. The stubs are those of clients/go.
// Connections go to the brokers in turn, as they would behind a load balancer.
package main

import (
	"crypto/rand"
	"io"
	"log"
	"strings"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	pb "tidemark/v1"
)

var acksLevels = map[string]pb.Acks{"all": pb.Acks_ACKS_ALL, "1": pb.Acks_ACKS_LEADER}

const maxRecordsPerWrite = 200

type grpcProtocol struct {
	withIds, inGroup bool
}

type grpcProducer struct {
	stream pb.RecordService_ProduceRecordStreamClient
}

var dialed atomic.Int64

func nextGrpcServer() string {
	all := strings.Split(*grpcServers, ",")
	return all[int(dialed.Add(1))%len(all)]
}

func dialGrpc() *grpc.ClientConn {
	transport := insecure.NewCredentials()
	if *authority != "" {
		transport = credentials.NewTLS(tlsConfig())
	}
	connection, err := grpc.NewClient(nextGrpcServer(), grpc.WithTransportCredentials(transport))
	must(err)
	return connection
}

func (g *grpcProtocol) dial() pb.RecordServiceClient { return pb.NewRecordServiceClient(dialGrpc()) }

// Skips messages, such as heartbeats, until one has the part.
func receive[Message, Part any](next func() (Message, error), part func(Message) *Part) *Part {
	for {
		message, err := next()
		must(err)
		if found := part(message); found != nil {
			return found
		}
	}
}

// io.EOF means that the stream has ended, and the next Recv returns the reason.
func mustSend(err error) {
	if err != io.EOF {
		must(err)
	}
}

func countStored(receipts []*pb.RecordReceipt) int {
	for _, receipt := range receipts {
		if receipt.Error != nil || receipt.Duplicate {
			log.Fatal(receipt)
		}
	}
	return len(receipts)
}

func (g *grpcProtocol) openStream() grpcProducer {
	stream, err := g.dial().ProduceRecordStream(background)
	must(err)
	start := &pb.ProduceRecordStreamRequest_Start{Start: &pb.ProducerStart{Topics: []string{*topic}, Acks: acksLevels[*acks]}}
	mustSend(stream.Send(&pb.ProduceRecordStreamRequest{Kind: start}))
	receive(stream.Recv, (*pb.ProduceRecordStreamResponse).GetStarted)
	p := grpcProducer{stream}
	for partition := range int32(*partitions) {
		p.send(&partition, &pb.NewRecord{})
	}
	for range *partitions {
		p.awaitResult()
	}
	return p
}

func (g *grpcProtocol) openProducer() producer { return g.openStream() }

func (g *grpcProtocol) openService() writeAndWait {
	p := g.openStream()
	return func(value []byte) {
		p.send(nil, &pb.NewRecord{Key: nextKey(), Value: value})
		p.awaitResult()
	}
}

func (g *grpcProtocol) openHandler(t benchTopic) writeAndWait {
	service := g.dial()
	call := func(partition *int32, record *pb.NewRecord) {
		if g.withIds {
			record.Id = rand.Text()
		}
		request := &pb.ProduceRecordsRequest{Topic: t.name, Partition: partition, Records: []*pb.NewRecord{record}, Acks: acksLevels[*acks]}
		response, err := service.ProduceRecords(background, request)
		must(err)
		countStored(response.Receipts)
	}
	forEachPartition(t, func(partition int) { call(new(int32(partition)), &pb.NewRecord{}) })
	return func(value []byte) { call(nil, &pb.NewRecord{Key: nextKey(), Value: value}) }
}

func (g *grpcProtocol) read(each func([]byte) bool) func() {
	if g.inGroup {
		return g.consume(each)
	}
	stream, err := g.dial().ReadRecords(background, &pb.ReadRecordsRequest{Topic: *topic, Follow: true})
	must(err)
	for {
		for _, record := range receive(stream.Recv, (*pb.ReadRecordsResponse).GetRecords).Records {
			if !each(record.Value) {
				return func() {} // The stream ends with this process, and leaves nothing behind.
			}
		}
	}
}

// Reads as the only member of a new group, and acknowledges the records of each message together.
func (g *grpcProtocol) consume(each func([]byte) bool) func() {
	stream, err := g.dial().ConsumeRecords(background)
	must(err)
	join := &pb.ConsumeRecordsRequest_Join{Join: &pb.ConsumeJoin{Group: rand.Text(), Topics: []string{*topic}}}
	mustSend(stream.Send(&pb.ConsumeRecordsRequest{Kind: join}))
	for more := true; more; {
		response, err := stream.Recv()
		must(err)
		if lost := response.GetLost(); lost != nil {
			log.Fatal(lost.Error)
		}
		var ids [][]byte
		whole := response.GetRecords().GetDeliveryId()
		for _, record := range response.GetRecords().GetRecords() {
			more = each(record.Value)
			// A build that is measured for comparison may know only the IDs of records.
			if whole == nil {
				ids = append(ids, record.DeliveryId)
			}
		}
		if whole != nil {
			ids = [][]byte{whole}
		}
		if ids != nil {
			acknowledge := &pb.ConsumeRecordsRequest_Acknowledge{Acknowledge: &pb.DeliveryIds{DeliveryIds: ids}}
			mustSend(stream.Send(&pb.ConsumeRecordsRequest{Kind: acknowledge}))
		}
	}
	// A member that does not leave its group would expire during the next load.
	return func() {
		for err := stream.CloseSend(); err != io.EOF; _, err = stream.Recv() {
			must(err)
		}
	}
}

// The broker chooses the partition if it is nil.
func (p grpcProducer) send(partition *int32, records ...*pb.NewRecord) {
	write := &pb.TopicRecords{Topic: *topic, Partition: partition, Records: records}
	mustSend(p.stream.Send(&pb.ProduceRecordStreamRequest{Kind: &pb.ProduceRecordStreamRequest_Write{Write: write}}))
}

func (p grpcProducer) awaitResult() int {
	return countStored(receive(p.stream.Recv, (*pb.ProduceRecordStreamResponse).GetResult).Receipts)
}

// Sends what `next` returns until that is nil, and reads the results meanwhile.
func (p grpcProducer) pipeline(next func() []*pb.NewRecord) (stored int) {
	pending := make(chan struct{}, maxPendingRecords/maxRecordsPerWrite)
	go func() {
		for records := next(); records != nil; records = next() {
			pending <- struct{}{}
			p.send(nil, records...)
		}
		close(pending)
	}()
	for range pending {
		stored += p.awaitResult()
	}
	return stored
}

func (p grpcProducer) writeUntil(end time.Time, values [][]byte) int {
	sent := 0
	return p.pipeline(func() (records []*pb.NewRecord) {
		if time.Now().After(end) {
			return nil
		}
		for ; len(records) < maxRecordsPerWrite; sent++ {
			records = append(records, &pb.NewRecord{Key: nextKey(), Value: values[sent%len(values)]})
		}
		return records
	})
}

func (p grpcProducer) writeOnSchedule(s schedule) {
	sent := 0
	p.pipeline(func() (records []*pb.NewRecord) {
		time.Sleep(time.Until(s.due(sent).Add(linger)))
		for ; sent < s.total && len(records) < maxRecordsPerWrite && s.due(sent).Before(time.Now()); sent++ {
			records = append(records, &pb.NewRecord{Key: nextKey(), Value: s.value(sent)})
		}
		return records
	})
}
