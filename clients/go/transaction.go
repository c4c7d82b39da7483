package tidemark

import (
	"context"
	"crypto/rand"
	"regexp"
	"slices"
	"sync"
	"time"
	"unicode/utf8"

	"google.golang.org/protobuf/proto"

	pb "tidemark/v1"
)

const (
	// A retry aborts the attempt before it, so a commit gets more time than other calls.
	commitAttempt = 10 * time.Second
	// The cluster remembers each transactional ID for days, so a client uses only this many.
	maxTransactionWriters = 16
)

// Transaction collects writes that are stored together or not at all. [Topic.SendIn] and [Queue.AddIn] add to
// it. It ends when the function that has received it returns. The broker setting socket.request.max.bytes limits
// its size, and that of a job holds up to 15 MiB.
type Transaction struct {
	belongsToJob bool

	mu       sync.Mutex
	content  transactionContent
	err      error // A write was invalid, so the others must not be committed.
	hasEnded bool
}

type transactionContent struct {
	writes    []*pb.TopicRecords
	jobs      []*pb.FollowUpJob
	targets   []*declaration
	sizeBytes int
}

func recordContent(topic *declaration, partition *int32, record *pb.NewRecord) transactionContent {
	write := &pb.TopicRecords{Topic: topic.fullName, Partition: partition, Records: []*pb.NewRecord{record}}
	return transactionContent{writes: []*pb.TopicRecords{write}, targets: []*declaration{topic}, sizeBytes: proto.Size(write)}
}

func (c *transactionContent) append(other transactionContent) {
	for _, write := range other.writes {
		if n := len(c.writes); n > 0 && c.writes[n-1].Topic == write.Topic && samePartition(c.writes[n-1].Partition, write.Partition) {
			c.writes[n-1].Records = append(c.writes[n-1].Records, write.Records...)
		} else {
			c.writes = append(c.writes, write)
		}
	}
	for _, target := range other.targets {
		if !slices.ContainsFunc(c.targets, func(each *declaration) bool { return each.fullName == target.fullName }) {
			c.targets = append(c.targets, target)
		}
	}
	c.jobs = append(c.jobs, other.jobs...)
	c.sizeBytes += other.sizeBytes
}

// add takes a write, or the error with which building it has failed.
func (tx *Transaction) add(content transactionContent, err error) error {
	tx.mu.Lock()
	defer tx.mu.Unlock()
	switch {
	case tx.hasEnded:
		return invalid("the transaction has ended; add to it before its function returns")
	case tx.err != nil:
	case err != nil:
		tx.err = err
	default:
		tx.content.append(content)
	}
	return tx.err
}

// end returns what to commit, given the error of the application's function.
func (tx *Transaction) end(err error) (transactionContent, error) {
	tx.mu.Lock()
	defer tx.mu.Unlock()
	tx.hasEnded = true
	if tx.err != nil {
		err = Unrecoverable(tx.err)
	}
	if err != nil {
		return transactionContent{}, err
	}
	return tx.content, nil
}

// SendIn adds a record to a transaction, without waiting for a broker. After an error, the whole transaction
// fails. The transaction of a job accepts no Partition, Delay, At or Timestamp, and only keys in UTF-8.
func (t *Topic[T]) SendIn(tx *Transaction, data T, options *SendOptions) error {
	o := orZero(options)
	record, err := t.newRecord(data, o)
	if err == nil && tx.belongsToJob && (o.Partition != nil || record.Schedule != nil || record.TimestampMs != nil || !utf8.ValidString(o.Key)) {
		err = invalid("the transaction of a job accepts no Partition, Delay, At, Timestamp or binary Key; remove that option")
	}
	return tx.add(recordContent(t.declaration, o.partition(), record), err)
}

// Transaction calls work once, and then stores all records that it has added with [Topic.SendIn], or none if
// it returns an error. After [ErrUnavailable] or the end of ctx, the transaction may or may not be committed.
func (c *Client) Transaction(ctx context.Context, work func(*Transaction) error) error {
	tx := &Transaction{}
	content, err := tx.end(work(tx))
	if err != nil || len(content.writes) == 0 {
		return err
	}
	ctx, cancel := c.withSendTimeout(ctx)
	defer cancel()
	sequence, err := c.writers.acquire(ctx)
	if err != nil {
		return err
	}
	defer c.writers.release(sequence)
	return c.commit(ctx, content, &pb.CommitTransactionRequest{Identity: &pb.CommitTransactionRequest_Sequence{Sequence: sequence}})
}

// commit sends the content with a request that has only its identity so far.
func (c *Client) commit(ctx context.Context, content transactionContent, request *pb.CommitTransactionRequest) error {
	request.Writes = content.writes
	return withDeclared(ctx, func() error {
		return c.invoke(ctx, call{
			method: pb.RecordService_CommitTransaction_FullMethodName, firstAttempt: commitAttempt,
			request: request, response: &pb.CommitTransactionResponse{},
		})
	}, content.targets...)
}

// transactionWriters lends transactional IDs, each of which can make one call at a time.
type transactionWriters struct {
	prefix string
	lent   chan struct{}
	idle   chan *pb.TransactionSequence
}

var plainUserName = regexp.MustCompile(`^\w[\w.-]{0,99}$`)

func newTransactionWriters(o ClientOptions) transactionWriters {
	prefix := o.TransactionPrefix
	if prefix == "" && plainUserName.MatchString(o.User) {
		prefix = "tidemark-" + o.User + "/"
	} else if prefix == "" {
		prefix = "tidemark-"
	}
	return transactionWriters{o.fullName(prefix), make(chan struct{}, maxTransactionWriters), make(chan *pb.TransactionSequence, maxTransactionWriters)}
}

func (w transactionWriters) acquire(ctx context.Context) (*pb.TransactionSequence, error) {
	select {
	case w.lent <- struct{}{}:
	case <-ctx.Done():
		return nil, new(retrier).interrupted(ctx)
	}
	select {
	case last := <-w.idle:
		return &pb.TransactionSequence{TransactionalId: last.TransactionalId, Number: last.Number + 1}, nil
	default:
		return &pb.TransactionSequence{TransactionalId: w.prefix + rand.Text()}, nil
	}
}

func (w transactionWriters) release(sequence *pb.TransactionSequence) {
	w.idle <- sequence
	<-w.lent
}
