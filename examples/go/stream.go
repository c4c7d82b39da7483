package main

import (
	"context"
	"io"
	"time"

	"google.golang.org/grpc"
	pb "orders/tidemark/v1"
)

const (
	heartbeatMs = 1000
	heartbeat   = heartbeatMs * time.Millisecond
)

var liveness = &pb.Liveness{HeartbeatIntervalMs: heartbeatMs, ClientTimeoutMs: 10_000}

// receive returns the next response, and cancels the call if even the heartbeats have stopped. The watchdog
// runs only here, so slow processing does not trigger it.
func receive[Res any](stream grpc.ServerStreamingClient[Res], cancel context.CancelFunc) (*Res, error) {
	watchdog := time.AfterFunc(3*heartbeat, cancel)
	defer watchdog.Stop()
	return stream.Recv()
}

// sendAll sends the requests, and beat when there are none. It needs its own goroutine, because Send can
// block. It ends at the first error, whose status Recv reports.
func sendAll[Req any](stream grpc.ClientStream, requests <-chan *Req, beat *Req) {
	for err := error(nil); err == nil; {
		select {
		case request, isOpen := <-requests:
			if !isOpen {
				_ = stream.CloseSend() // It never fails.
				return
			}
			err = stream.SendMsg(request)
		case <-time.After(heartbeat):
			err = stream.SendMsg(beat)
		}
	}
}

// awaitEnd waits until the broker has handled all requests and ended the stream.
func awaitEnd[Res any](stream grpc.ServerStreamingClient[Res], cancel context.CancelFunc) error {
	for {
		if _, err := receive(stream, cancel); err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}
	}
}
