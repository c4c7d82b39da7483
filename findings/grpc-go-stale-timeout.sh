#!/usr/bin/env bash
# grpc-go 1.85.0: a call that waits in the client for a free HTTP/2 stream tells the server the timeout that it had before
# the wait. The server then believes that the call has more time than its caller will give it.
#
# The server allows one stream, which a first call occupies for 3 s. A second call has a deadline of 4 s.
# Observed: the caller has 1 s left when the handler starts, but the handler's context has 4 s.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
cat >main.go <<'GO'
package main

import (
	"context"
	"fmt"
	"net"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	health "google.golang.org/grpc/health/grpc_health_v1"
)

type server struct {
	health.UnimplementedHealthServer
	busy     chan struct{}
	deadline time.Time
}

func (s *server) Check(ctx context.Context, request *health.HealthCheckRequest) (*health.HealthCheckResponse, error) {
	if request.Service == "slow" {
		close(s.busy)
		time.Sleep(3 * time.Second)
	} else {
		seen, _ := ctx.Deadline()
		fmt.Printf("caller %.0f s, handler %.0f s\n", time.Until(s.deadline).Seconds(), time.Until(seen).Seconds())
	}
	return &health.HealthCheckResponse{}, nil
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func main() {
	listener := must(net.Listen("tcp", "127.0.0.1:0"))
	handler := &server{busy: make(chan struct{})}
	served := grpc.NewServer(grpc.MaxConcurrentStreams(1))
	health.RegisterHealthServer(served, handler)
	go served.Serve(listener)
	client := health.NewHealthClient(must(grpc.NewClient("passthrough:///"+listener.Addr().String(), grpc.WithTransportCredentials(insecure.NewCredentials()))))
	go client.Check(context.Background(), &health.HealthCheckRequest{Service: "slow"})
	<-handler.busy
	handler.deadline = time.Now().Add(4 * time.Second)
	ctx, cancel := context.WithDeadline(context.Background(), handler.deadline)
	defer cancel()
	must(client.Check(ctx, &health.HealthCheckRequest{}))
}
GO
go mod init finding >/dev/null 2>&1
go get google.golang.org/grpc@v1.85.0 >/dev/null 2>&1
observed=$(CGO_ENABLED=0 go run -mod=mod . 2>errors) || { cat errors >&2; exit 1; }
echo "$observed"
[ "$observed" = 'caller 1 s, handler 4 s' ]
