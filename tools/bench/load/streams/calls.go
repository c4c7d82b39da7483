// The kinds of calls that the generator makes. gRPC and HTTP go to the first address of -grpc, and Kafka's
// clients connect to the leaders. Each write has one record or job.
package main

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"encoding/base64"
	"log"
	"net"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"google.golang.org/protobuf/proto"
	pb "tidemark/v1"
)

const (
	dialTimeout    = 5 * time.Second
	recordsPerRead = 100
	// Each of these producers has its own connections to all brokers.
	kafkaProducers = 512
	endTimeout     = 30 * time.Second
)

var payload = random(smallBytes)

func callsOf(kind string) startCall {
	produce := produceRecords(nil, "")
	switch kind {
	case "produce":
		return repeated(produce)
	case "produce-ids":
		return onChannels(func(int) request { return produceRecords(nil, rand.Text()) })
	case "produce-keys":
		return onChannels(func(int) request { return produceRecords([]byte(rand.Text()), "") })
	case "post-keys":
		return new(http1Pool).start
	case "post-keys-http2":
		return onChannels(func(int) request { return nextPost() })
	case "jobs":
		return repeated(addJobs())
	case "transactions":
		return transactions()
	case "new-transactions":
		return onChannels(func(int) request { return commitTransaction(rand.Text(), 0) })
	case "kafka-produce":
		return kafkaProduce()
	case "kafka-transactions":
		return kafkaTransactions()
	case "readers":
		read := &pb.ReadRecordsRequest{Topic: *topic, Limit: recordsPerRead}
		return repeated(request{path: pb.RecordService_ReadRecords_FullMethodName, body: frameMessage(read)})
	case "admin":
		return repeated(
			request{path: pb.AdminService_DescribeTopic_FullMethodName, body: frameMessage(&pb.DescribeTopicRequest{Topic: *topic})},
			request{path: pb.AdminService_ListTopics_FullMethodName, body: frameMessage(&pb.ListTopicsRequest{})},
			request{path: pb.AdminService_ListConsumerGroups_FullMethodName, body: frameMessage(&pb.ListConsumerGroupsRequest{})})
	case "connections":
		return onNewConnections(dialPlain, func() request { return produce })
	case "handshakes":
		return handshakes
	case "logins":
		return onNewConnections(dialTls, func() request { return withLogin(produce, *login) })
	case "wrong-logins":
		return onNewConnections(dialTls, func() request { return withLogin(produce, *login+rand.Text()) })
	}
	log.Fatalf("unknown kind of calls %q", kind)
	return nil
}

func dialFromSource(ctx context.Context, network, address string) (net.Conn, error) {
	dialer := net.Dialer{Timeout: dialTimeout}
	if *source != "" {
		dialer.LocalAddr = &net.TCPAddr{IP: net.ParseIP(*source)}
	}
	return dialer.DialContext(ctx, network, address)
}

func dialPlain() (net.Conn, error) {
	first, _, _ := strings.Cut(*grpcServers, ",")
	conn, err := dialFromSource(background, "tcp", first)
	if err != nil {
		return nil, err
	}
	// Closed connections would otherwise keep their ports for a minute, and use up all of them.
	return conn, conn.(*net.TCPConn).SetLinger(0)
}

// The handshake happens at the first use. Checking the certificate would only cost the generator time.
func dialTls() (net.Conn, error) {
	conn, err := dialPlain()
	if err != nil {
		return nil, err
	}
	return tls.Client(conn, &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"h2"}}), conn.SetDeadline(time.Now().Add(dialTimeout))
}

func openChannels() []*channel {
	channels := make([]*channel, *connections)
	for i := range channels {
		channels[i] = newChannel()
		go channels[i].stayConnected(dialPlain)
	}
	return channels
}

func onChannels(next func(number int) request) startCall {
	channels := openChannels()
	return func(number int, deadline time.Time, done func(string)) {
		channels[number%len(channels)].start(next(number), deadline, done)
	}
}

func repeated(requests ...request) startCall {
	return onChannels(func(number int) request { return requests[number%len(requests)] })
}

func onNewConnections(dial func() (net.Conn, error), next func() request) startCall {
	return func(_ int, deadline time.Time, done func(string)) {
		c, stop := newChannel(), make(chan struct{})
		c.start(next(), deadline, func(failure string) { close(stop); done(failure) })
		go c.connect(dial, stop)
	}
}

func handshakes(_ int, deadline time.Time, done func(string)) {
	go func() {
		conn, err := dialTls()
		if err == nil {
			defer conn.Close()
			conn.SetDeadline(deadline)
			err = conn.(*tls.Conn).Handshake()
		}
		done(outcomeOf(err))
	}()
}

func withLogin(r request, userAndPassword string) request {
	r.authorization = "Basic " + base64.StdEncoding.EncodeToString([]byte(userAndPassword))
	return r
}

func itemFailure(item *pb.ItemError) string {
	if item != nil {
		return item.Name + ": " + item.Message
	}
	return succeeded
}

func produceRecords(key []byte, id string) request {
	body := frameMessage(&pb.ProduceRecordsRequest{Topic: *topic, Records: []*pb.NewRecord{{Key: key, Value: payload, Id: id}}})
	return request{path: pb.RecordService_ProduceRecords_FullMethodName, body: body, failureIn: func(bytes []byte) string {
		var response pb.ProduceRecordsResponse
		must(proto.Unmarshal(bytes, &response))
		return itemFailure(response.Receipts[0].Error)
	}}
}

func queueOf(topic string) string { return topic + "-jobs" }

func addJobs() request {
	body := frameMessage(&pb.AddJobsRequest{Queue: queueOf(*topic), Jobs: []*pb.NewJob{{Data: payload}}})
	return request{path: pb.QueueService_AddJobs_FullMethodName, body: body, failureIn: func(bytes []byte) string {
		var response pb.AddJobsResponse
		must(proto.Unmarshal(bytes, &response))
		return itemFailure(response.Results[0].Error)
	}}
}

func commitTransaction(id string, number int64) request {
	return request{path: pb.RecordService_CommitTransaction_FullMethodName, body: frameMessage(&pb.CommitTransactionRequest{
		Writes:   []*pb.TopicRecords{{Topic: *topic, Records: []*pb.NewRecord{{Value: payload}}}},
		Identity: &pb.CommitTransactionRequest_Sequence{Sequence: &pb.TransactionSequence{TransactionalId: id, Number: number}},
	})}
}

// Lends transactional IDs. The one that came back last is used first.
type idPool struct {
	lock sync.Mutex
	free []string
}

func (p *idPool) take() (id string) {
	p.lock.Lock()
	defer p.lock.Unlock()
	last := len(p.free) - 1
	if last < 0 {
		return rand.Text()
	}
	id, p.free = p.free[last], p.free[:last]
	return id
}

func (p *idPool) giveBack(id string) {
	p.lock.Lock()
	defer p.lock.Unlock()
	p.free = append(p.free, id)
}

// A transactional ID makes one call at a time, so there are as many IDs as there were calls at once.
func transactions() startCall {
	channels, ids := openChannels(), idPool{}
	return func(number int, deadline time.Time, done func(string)) {
		id := ids.take()
		// The time is a sequence number that also rises from one phase to the next.
		channels[number%len(channels)].start(commitTransaction(id, deadline.UnixMicro()), deadline, func(failure string) {
			ids.giveBack(id)
			done(failure)
		})
	}
}

// Like every Kafka client, these put the records that wait for a partition into one batch.
func kafkaProduce() startCall {
	clients := make([]*kgo.Client, *connections)
	for i := range clients {
		clients[i] = connect()
	}
	return func(number int, deadline time.Time, done func(string)) {
		ctx, cancel := context.WithDeadline(background, deadline)
		clients[number%len(clients)].TryProduce(ctx, &kgo.Record{Value: payload}, func(_ *kgo.Record, err error) {
			cancel()
			done(outcomeOf(err))
		})
	}
}

// The producers take turns, so that all of them connect and get their IDs during the warm-up. That costs
// several times as much as a transaction, and would otherwise happen during the first overload.
func kafkaTransactions() startCall {
	create := func() *kgo.Client { return connect(kgo.TransactionalID(rand.Text())) }
	producers := make(chan *kgo.Client, kafkaProducers)
	for range kafkaProducers {
		producers <- create()
	}
	return func(_ int, deadline time.Time, done func(string)) {
		var producer *kgo.Client
		select {
		case producer = <-producers:
		default:
			done("all producers of the client are busy")
			return
		}
		go func() {
			outcome, isUsable := kafkaTransaction(producer, deadline)
			if !isUsable {
				producer.Close()
				producer = create()
			}
			producers <- producer
			done(outcome)
		}()
	}
}

// A transaction that has begun is committed or aborted, also after its deadline.
func kafkaTransaction(producer *kgo.Client, deadline time.Time) (outcome string, isUsable bool) {
	if err := producer.BeginTransaction(); err != nil {
		return err.Error(), false
	}
	producing, cancel := context.WithDeadline(background, deadline)
	defer cancel()
	produceErr := producer.ProduceSync(producing, &kgo.Record{Value: payload}).FirstErr()
	ending, cancel := context.WithTimeout(background, endTimeout)
	defer cancel()
	if err := producer.EndTransaction(ending, produceErr == nil); err != nil {
		return err.Error(), false
	}
	return outcomeOf(produceErr), true
}
