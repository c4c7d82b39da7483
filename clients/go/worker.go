package tidemark

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"math"
	"time"

	"google.golang.org/protobuf/proto"

	pb "tidemark/v1"
)

const (
	reportInterval = 200 * time.Millisecond
	// Results share a request up to this size. A larger one travels alone.
	maxUpdateBytes = 64 << 10
	// Brokers of version 0.1.0 do not name their hold. With the default lock duration, it is a second above this.
	assumedHold = 14 * time.Second
	// No attempt lasts longer than this.
	longestAttempt = math.MaxInt32 * time.Millisecond
)

// A worker runs the ProcessJobs streams of one queue. Its loop owns the state, and each handler has a goroutine.
type worker struct {
	client   *Client
	queue    string
	options  WorkerOptions
	handle   jobHandler
	log      *slog.Logger
	finished chan jobOutcome
	reported wakeup
	// returned tells the loop that an abandoned handler has returned.
	returned wakeup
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
	sentSlots    int32
	// cutOff fires shortly before another worker could get the jobs, unless a broker sends something within hold.
	cutOff *time.Timer
	hold   time.Duration
	// defaultLimit applies to the attempts of a job without a Timeout.
	defaultLimit time.Duration
}

func newWorker(client *Client, queue string, o WorkerOptions, handle jobHandler) *worker {
	return &worker{
		client: client, queue: queue, options: o, handle: handle, log: client.log.With("queue", queue),
		finished: make(chan jobOutcome, o.Concurrency), reported: newWakeup(), returned: newWakeup(), stopped: make(chan struct{}),
		retrier: retrier{client: client, operation: "process " + queue}, jobs: map[string]*heldJob{},
	}
}

func (w *worker) run(shutdown *shutdown) {
	defer close(w.stopped)
	w.shutdown, w.cutOff = shutdown, time.NewTimer(assumedHold)
	defer w.cutOff.Stop()
	w.open()
	var reportsDue <-chan time.Time
	for shutdown.phase != stopped {
		select {
		case response := <-w.stream.incoming():
			w.receive(response)
		case outcome := <-w.finished:
			w.finish(outcome)
		case <-w.returned:
		case <-w.cutOff.C:
			w.stopCutOffJobs()
		case <-w.reported:
			if reportsDue == nil {
				reportsDue = time.After(reportInterval)
			}
		case <-reportsDue:
			reportsDue = nil
			w.sendReports()
		case <-shutdown.requested:
			shutdown.begin(nil)
		case <-shutdown.timeout:
			shutdown.expire()
		}
		w.updateSlots()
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
	for _, job := range w.jobs {
		job.watching.report(errLeaveTimeout)
	}
}

func (w *worker) isFinished() bool {
	return w.shutdown.phase == leaving && (w.isHalfClosed || len(w.jobs) == w.running)
}

func (w *worker) slots() int32 {
	if !w.shutdown.takesWork() {
		return 0
	}
	return clamp32(w.options.Concurrency)
}

func (w *worker) updateSlots() {
	if slots := w.slots(); slots != w.sentSlots {
		w.sentSlots = slots
		w.send(&pb.WorkerUpdate{Slots: proto.Int32(slots)})
	}
}

func (w *worker) open() {
	w.streamNumber++
	w.isStarted, w.sentSlots = false, w.slots()
	start := &pb.WorkerStart{
		Queue: w.queue, Slots: proto.Int32(w.sentSlots), MaxProcessingMs: milliseconds(w.options.MaxProcessingTime),
		MaxMessageBytes: maxMessageBytes, Liveness: liveness(clientTimeout), RequestHold: true,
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
		w.shutdown.monitor.enter(WorkerReconnecting, err)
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
		w.begin(kind.Started)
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
			job.watchdog.expireSoon()
		}
	case *pb.ProcessJobsResponse_Warning:
		logWarning(w.log, kind.Warning)
	case *pb.ProcessJobsResponse_Heartbeat:
		if w.isStarted {
			w.retrier.reset()
		}
	}
	// A resumed stream has taken over the locks only after `started`.
	if w.isStarted {
		w.cutOff.Reset(w.hold)
	}
}

func (w *worker) begin(started *pb.WorkerStarted) {
	w.token, w.isStarted, w.retrier.hasLoggedIn = started.ResumeToken, true, true
	w.hold, w.defaultLimit = time.Duration(started.HoldMs)*time.Millisecond, cmp.Or(w.options.MaxProcessingTime, time.Hour)
	if started.HoldMs == 0 {
		// Such a broker does not tell a job's own Timeout either, which can be longer than the worker's limit. So
		// only its `lost` ends an attempt.
		w.hold, w.defaultLimit = assumedHold, longestAttempt
	}
	w.shutdown.monitor.enter(WorkerRunning, nil)
}

// stopCutOffJobs tells the handlers by the worker's own clock, because the broker's `lost` cannot arrive.
func (w *worker) stopCutOffJobs() {
	for _, job := range w.jobs {
		if job.result == nil {
			w.log.Warn("tidemark: a running job is stopped", "job", job.id, "error", errCutOff)
			job.cancel(errCutOff)
		}
	}
}

// finish sends a result, together with the others that are ready.
func (w *worker) finish(first jobOutcome) {
	outcomes := []jobOutcome{first}
	for range len(w.finished) {
		outcomes = append(outcomes, <-w.finished)
	}
	results := make([]*pb.JobResult, len(outcomes))
	for i, outcome := range outcomes {
		job := w.jobs[string(outcome.result.DeliveryId)]
		job.cancel(nil)
		w.sendReport(job)
		job.jobOutcome, results[i] = outcome, outcome.result
		w.running--
	}
	w.updateSlots() // Otherwise, the result of an abandoned handler could bring a job beyond their limit.
	w.sendResults(results)
}

func (w *worker) confirm(confirmed *pb.ConfirmedResult) {
	job := w.jobs[string(confirmed.DeliveryId)]
	if job == nil || job.result == nil {
		return
	}
	delete(w.jobs, string(confirmed.DeliveryId))
	if confirmed.AlreadyEnded {
		job.watching.report(errAlreadyEnded)
	} else {
		job.watching.report(itemError(confirmed.Error))
	}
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
