package tidemark

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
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

var errDiscarded = errors.New("tidemark: the transaction was not committed")

// Transaction collects writes that are stored together or not at all. [Topic.SendIn] and [Queue.AddIn] add to
// it. It ends when the function that has received it returns. The broker setting socket.request.max.bytes limits
// its size, and that of a job holds up to 15 MiB.
type Transaction struct {
	ctx          context.Context // The middleware of its writes gets it.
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
	watching  observers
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
	c.watching = append(c.watching, other.watching...)
	c.sizeBytes += other.sizeBytes
}

// context also works for the zero value, which an application's test can pass to its handler.
func (tx *Transaction) context() context.Context { return cmp.Or(tx.ctx, context.Background()) }

// add takes a write, or the error with which building it has failed.
func (tx *Transaction) add(content transactionContent, err error) error {
	tx.mu.Lock()
	if tx.hasEnded {
		err = invalid("the transaction has ended; add to it before its function returns")
	} else if tx.err = cmp.Or(tx.err, err); tx.err != nil {
		err = tx.err
	} else {
		tx.content.append(content)
	}
	tx.mu.Unlock()
	content.watching.unless(err)
	return err
}

// run calls the application's function, and returns what to commit. The caller must report the outcome of the
// commit to the content's observers.
func (tx *Transaction) run(work func() error) (content transactionContent, err error) {
	defer func() {
		tx.mu.Lock()
		tx.hasEnded = true
		tx.mu.Unlock()
		if tx.err != nil {
			err = conversionFailure(tx.err)
		}
		if tx.content.watching.unless(err); err == nil {
			content = tx.content
		}
	}()
	err = errDiscarded // This value remains if work panics.
	return content, work()
}

// SendIn adds a record to a transaction, without waiting for a broker. After an error, the whole transaction
// fails. The transaction of a job accepts no Partition, Delay, At or Timestamp, and only keys in UTF-8.
func (t *Topic[T]) SendIn(tx *Transaction, data T, options *SendOptions) error {
	o := orZero(options)
	record, watching, err := t.prepare(tx.context(), data, o)
	if err == nil && tx.belongsToJob && (o.Partition != nil || record.Schedule != nil || record.TimestampMs != nil || !utf8.ValidString(o.Key)) {
		err = invalid("the transaction of a job accepts no Partition, Delay, At, Timestamp or binary Key; remove that option")
	}
	content := recordContent(t.declaration, o.partition(), record)
	content.watching = watching
	return tx.add(content, err)
}

// Transaction calls work once, and then stores all records that it has added with [Topic.SendIn], or none if
// it returns an error. After [ErrUnavailable] or the end of ctx, the transaction may or may not be committed.
func (c *Client) Transaction(ctx context.Context, work func(*Transaction) error) error {
	tx := &Transaction{ctx: ctx}
	content, err := tx.run(func() error { return work(tx) })
	if err == nil && len(content.writes) > 0 {
		err = c.commitAsWriter(ctx, content)
		content.watching.report(err)
	}
	return err
}

// commitAsWriter commits a transaction that acknowledges no records.
func (c *Client) commitAsWriter(ctx context.Context, content transactionContent) error {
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
