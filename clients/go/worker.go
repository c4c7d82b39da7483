package tidemark

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"google.golang.org/protobuf/proto"

	pb "tidemark/v1"
)

const (
	reportInterval = 200 * time.Millisecond
	// Results share a request up to this size. A larger one travels alone.
	maxUpdateBytes = 64 << 10
)

type jobHandler func(context.Context, *pb.DeliveredJob, *jobReport) (*pb.CompleteJob, error)

// A heldJob is running, or has a result that the broker has not confirmed.
type heldJob struct {
	id     string
	cancel context.CancelCauseFunc
	report jobReport
	result *pb.JobResult // It is nil while the job runs.
}

// A worker runs the ProcessJobs streams of one queue. Its loop owns the state, and each handler has a goroutine.
type worker struct {
	client   *Client
	queue    string
	options  WorkerOptions
	handle   jobHandler
	log      *slog.Logger
	finished chan *pb.JobResult
	reported wakeup
	stopped  chan struct{}

	shutdown *shutdown
	retrier  retrier
	// stream is nil after a final error, and after the worker has left.
	stream       *stream[pb.ProcessJobsRequest, pb.ProcessJobsResponse]
	streamNumber int32
	token        []byte
	isStarted    bool
	isHalfClosed bool
	jobs         map[string]*heldJob // The keys are delivery IDs.
	running      int
}

func newWorker(client *Client, queue string, o WorkerOptions, handle jobHandler) *worker {
	return &worker{
		client: client, queue: queue, options: o, handle: handle, log: client.log.With("queue", queue),
		finished: make(chan *pb.JobResult, o.Concurrency), reported: newWakeup(), stopped: make(chan struct{}),
		retrier: retrier{client: client, operation: "process " + queue}, jobs: map[string]*heldJob{},
	}
}

func (w *worker) run(shutdown *shutdown) {
	defer close(w.stopped)
	w.shutdown = shutdown
	w.open()
	var reportsDue <-chan time.Time
	for shutdown.phase != stopped {
		select {
		case response := <-w.stream.incoming():
			w.receive(response)
		case result := <-w.finished:
			w.finish(result)
		case <-w.reported:
			if reportsDue == nil {
				reportsDue = time.After(reportInterval)
			}
		case <-reportsDue:
			reportsDue = nil
			w.sendReports()
		case <-shutdown.requested:
			shutdown.begin(nil)
			w.send(&pb.WorkerUpdate{Slots: w.slots()})
		case <-shutdown.timeout:
			shutdown.expire()
		}
		shutdown.advance(w.running, w.stream != nil)
		if w.isFinished() && !w.isHalfClosed {
			// This releases the jobs without a result. Cancelling the call would cost each an attempt.
			w.isHalfClosed = true
			w.stream.closeSend()
		}
	}
	if w.stream != nil {
		w.stream.abort()
	}
}

func (w *worker) isFinished() bool {
	return w.shutdown.phase == leaving && (w.isHalfClosed || len(w.jobs) == w.running)
}

func (w *worker) slots() *int32 {
	if w.shutdown.phase != working {
		return proto.Int32(0)
	}
	return proto.Int32(clamp32(w.options.Concurrency))
}

func (w *worker) open() {
	w.streamNumber++
	w.isStarted = false
	start := &pb.WorkerStart{
		Queue: w.queue, Slots: w.slots(), MaxProcessingMs: milliseconds(w.options.MaxProcessingTime),
		MaxMessageBytes: maxMessageBytes, Liveness: liveness(clientTimeout),
	}
	var results []*pb.JobResult
	if w.token != nil {
		start.Resume = &pb.WorkerResume{ResumeToken: w.token, StreamNumber: w.streamNumber}
		for deliveryID, job := range w.jobs {
			start.Resume.DeliveryIds = append(start.Resume.DeliveryIds, []byte(deliveryID))
			if job.result != nil {
				results = append(results, job.result)
			}
		}
	}
	w.stream = openStream[pb.ProcessJobsResponse](context.Background(), &w.retrier, pb.QueueService_ProcessJobs_FullMethodName,
		&pb.ProcessJobsRequest{Kind: &pb.ProcessJobsRequest_Start{Start: start}},
		&pb.ProcessJobsRequest{Kind: &pb.ProcessJobsRequest_Heartbeat{Heartbeat: &pb.Heartbeat{}}})
	w.sendResults(results)
}

func (w *worker) recover(err error) {
	w.stream = nil
	switch {
	case w.isFinished():
	case w.retrier.retries(err):
		w.open()
	default:
		w.shutdown.abort(err)
	}
}

// receive takes a response, or nil at the end of the stream.
func (w *worker) receive(response *pb.ProcessJobsResponse) {
	if response == nil {
		w.recover(w.stream.err)
		return
	}
	switch kind := response.Kind.(type) {
	case *pb.ProcessJobsResponse_Started:
		w.token, w.isStarted = kind.Started.ResumeToken, true
	case *pb.ProcessJobsResponse_Job:
		w.start(kind.Job)
	case *pb.ProcessJobsResponse_Confirmed:
		w.retrier.reset()
		for _, confirmed := range kind.Confirmed.Results {
			w.confirm(confirmed)
		}
	case *pb.ProcessJobsResponse_Lost:
		if job := w.jobs[string(kind.Lost.DeliveryId)]; job != nil && job.result == nil {
			w.log.Warn("tidemark: a running job was lost", "job", job.id, "reason", kind.Lost.Reason)
			job.cancel(errors.New("tidemark: the job was lost: " + kind.Lost.Reason))
		}
	case *pb.ProcessJobsResponse_Warning:
		logWarning(w.log, kind.Warning)
	case *pb.ProcessJobsResponse_Heartbeat:
		if w.isStarted {
			w.retrier.reset()
		}
	}
}

func (w *worker) start(delivered *pb.DeliveredJob) {
	ctx, cancel := context.WithCancelCause(w.shutdown.handlers)
	job := &heldJob{id: delivered.Id, cancel: cancel, report: jobReport{deliveryID: delivered.DeliveryId, changed: w.reported}}
	w.jobs[string(delivered.DeliveryId)] = job
	w.running++
	if w.shutdown.isWorking() {
		go w.runHandler(ctx, delivered, &job.report)
	} else {
		w.finish(jobResult(delivered.DeliveryId, nil, Postpone(0)))
	}
}

func (w *worker) runHandler(ctx context.Context, delivered *pb.DeliveredJob, report *jobReport) {
	var completed *pb.CompleteJob
	err := errGoexit
	defer func() {
		if ctx.Err() != nil {
			err = Postpone(0) // The handler may have returned early, so its outcome does not count.
		}
		result := jobResult(delivered.DeliveryId, completed, err)
		if result.GetFailed() != nil {
			w.log.Warn("tidemark: a job has failed", failureAttributes(err, "job", delivered.Id, "attempt", delivered.Attempt)...)
		}
		select {
		case w.finished <- result:
		case <-w.stopped:
		}
	}()
	err = guarded(func() (err error) {
		completed, err = w.handle(ctx, delivered, report)
		return err
	})
}

// finish sends a result, together with the others that are ready.
func (w *worker) finish(first *pb.JobResult) {
	results := []*pb.JobResult{first}
	for range len(w.finished) {
		results = append(results, <-w.finished)
	}
	for _, result := range results {
		job := w.jobs[string(result.DeliveryId)]
		job.cancel(nil)
		w.sendReport(job)
		job.result = result
		w.running--
	}
	w.sendResults(results)
}

func (w *worker) confirm(confirmed *pb.ConfirmedResult) {
	job := w.jobs[string(confirmed.DeliveryId)]
	if job == nil || job.result == nil {
		return
	}
	delete(w.jobs, string(confirmed.DeliveryId))
	if confirmed.Error != nil {
		w.log.Error("tidemark: the result of a job was rejected", "job", job.id, "error", itemError(confirmed.Error))
	}
	if count := len(confirmed.DuplicateJobs); count > 0 {
		w.log.Warn("tidemark: follow-up jobs were dropped because their IDs are taken", "job", job.id, "count", count)
	}
}

func (w *worker) sendResults(results []*pb.JobResult) {
	for len(results) > 0 {
		count, size := 1, proto.Size(results[0])
		for ; count < len(results); count++ {
			if size += proto.Size(results[count]); size > maxUpdateBytes {
				break
			}
		}
		w.send(&pb.WorkerUpdate{Results: results[:count]})
		results = results[count:]
	}
}

func (w *worker) sendReports() {
	if w.stream != nil && w.stream.isBackedUp() {
		w.reported.notify() // The reports wait with their jobs, where their size is limited.
		return
	}
	for _, job := range w.jobs {
		w.sendReport(job)
	}
}

func (w *worker) sendReport(job *heldJob) {
	if report := job.report.take(); report != nil && job.result == nil {
		w.send(&pb.WorkerUpdate{Reports: []*pb.JobReport{report}})
	}
}

func (w *worker) send(update *pb.WorkerUpdate) {
	if w.stream != nil {
		w.stream.send(&pb.ProcessJobsRequest{Kind: &pb.ProcessJobsRequest_Update{Update: update}})
	}
}
