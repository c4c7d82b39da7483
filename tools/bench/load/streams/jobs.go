// Measures the delay from adding a job to the start of its handler, over plain gRPC.
package main

import (
	"context"
	"log"
	"sync"
	"time"

	pb "tidemark/v1"
)

const (
	jobsPerSecond = 50
	workerSlots   = 100
	// A new queue opens its logs when they are first used, so these jobs are not measured.
	unmeasuredJobs = 4 * smallPartitions
)

type jobQueue struct {
	name    string
	admin   pb.AdminServiceClient
	service pb.QueueServiceClient
	// Has the time at which each started job was due.
	started chan time.Time
}

// Declares a queue with one worker. The result measures it, and deletes it.
func openJobs() probe {
	connection := dialGrpc()
	q := jobQueue{queueOf(*topic), pb.NewAdminServiceClient(connection), pb.NewQueueServiceClient(connection), make(chan time.Time)}
	_, err := q.admin.DeclareQueue(background, &pb.DeclareQueueRequest{Queue: q.name, PartitionCount: smallPartitions, ReplicationFactor: int32(*replicas)})
	must(err)
	stopWorker := q.startWorker()
	for range unmeasuredJobs {
		q.add(make([]byte, smallBytes))
		<-q.started
	}
	return probe{q.measure, func() {
		stopWorker()
		_, err := q.admin.DeleteQueue(background, &pb.DeleteQueueRequest{Queue: q.name})
		must(err)
	}}
}

func (q jobQueue) add(data []byte) {
	response, err := q.service.AddJobs(background, &pb.AddJobsRequest{Queue: q.name, Jobs: []*pb.NewJob{{Data: data}}})
	must(err)
	if failure := response.Results[0].Error; failure != nil {
		log.Fatal(failure)
	}
}

// A job does not wait for the one before it, so a slow broker does not lower the rate.
func (q jobQueue) measure(m *meter) int {
	s := schedule{time.Now(), jobsPerSecond, jobsPerSecond * *seconds, random(smallBytes)}
	var adding sync.WaitGroup
	for i := range s.total {
		adding.Go(func() {
			time.Sleep(time.Until(s.due(i)))
			q.add(s.value(i))
		})
	}
	for range s.total {
		m.addLatency(<-q.started)
	}
	adding.Wait()
	return s.total
}

// The worker has its own connection, and completes each job at once.
func (q jobQueue) startWorker() (stop func()) {
	running, stop := context.WithCancel(background)
	stream, err := pb.NewQueueServiceClient(dialGrpc()).ProcessJobs(running)
	must(err)
	start := &pb.WorkerStart{Queue: q.name, Slots: new(int32(workerSlots))}
	mustSend(stream.Send(&pb.ProcessJobsRequest{Kind: &pb.ProcessJobsRequest_Start{Start: start}}))
	go func() {
		for {
			response, err := stream.Recv()
			if running.Err() != nil {
				return
			}
			must(err)
			if job := response.GetJob(); job != nil {
				q.started <- dueTimeOf(job.Data)
				results := []*pb.JobResult{{DeliveryId: job.DeliveryId, Outcome: &pb.JobResult_Completed{Completed: &pb.CompleteJob{}}}}
				mustSend(stream.Send(&pb.ProcessJobsRequest{Kind: &pb.ProcessJobsRequest_Update{Update: &pb.WorkerUpdate{Results: results}}}))
			}
		}
	}()
	return stop
}
