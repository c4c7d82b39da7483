package main

import (
	"context"
	"io"
	"log"
	"math/rand/v2"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// retry calls attempt until it succeeds, its error is final, or ctx ends.
func retry(ctx context.Context, attempt func() error) error {
	const firstDelay = 100 * time.Millisecond
	for delay := firstDelay; ; delay = min(2*delay, time.Second) {
		began := time.Now()
		err := attempt()
		if !isRetriable(err) || ctx.Err() != nil {
			return err
		}
		log.Print("trying again: ", err)
		if time.Since(began) > 5*time.Second {
			delay = firstDelay
		}
		select {
		case <-time.After(delay/2 + rand.N(delay/2)):
		case <-ctx.Done():
			return err
		}
	}
}

func isRetriable(err error) bool {
	failure, hasStatus := status.FromError(err)
	if !hasStatus {
		return err == io.EOF // The stream has ended early.
	}
	switch failure.Code() {
	case codes.Unavailable, codes.DeadlineExceeded, codes.ResourceExhausted:
		return true
	case codes.Internal, codes.Canceled, codes.Unknown, codes.Unimplemented:
		return true // Proxies report outages with these.
	}
	return false
}
