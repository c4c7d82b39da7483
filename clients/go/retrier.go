package tidemark

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"
)

// A retrier decides whether and when a call or stream is tried again. One goroutine uses it.
type retrier struct {
	client     *Client
	operation  string
	failures   int
	delay      time.Duration // The next attempt waits for this time.
	last       error
	loginFails bool
	// hasLoggedIn is set by a worker that a broker has accepted. Its provider may return an expired token for a
	// while, so it never gives up on such a login.
	hasLoggedIn bool
}

// retries records a failure, and reports whether another attempt can succeed.
func (r *retrier) retries(err error) bool {
	switch {
	case errors.Is(err, ErrUnavailable):
	case errors.Is(err, ErrAuthentication):
		// A login can expire, so only the second rejection is final.
		r.client.login.token.Store(nil)
		if r.loginFails && !(r.hasLoggedIn && r.client.login.canRenew(err)) {
			return false
		}
		r.loginFails = true
	default:
		return false
	}
	// The backoff stays below a second, because a consumer keeps its partitions for only a few.
	backoff := 50 * time.Millisecond << min(r.failures, 4)
	r.delay = max(detailsOf(err).pushback, backoff/2+rand.N(backoff/2))
	r.failures++
	r.last = err
	if isPowerOfTwo := r.failures&(r.failures-1) == 0; isPowerOfTwo || r.failures%64 == 0 {
		r.client.log.Warn("tidemark: trying again", "operation", r.operation, "failures", r.failures, "error", err)
	}
	return true
}

// reset records progress, after which a failure counts as the first one.
func (r *retrier) reset() {
	*r = retrier{client: r.client, operation: r.operation, hasLoggedIn: r.hasLoggedIn}
}

// extraPatience grows with the failures, so that a slow name server or handshake cannot fail all attempts.
func (r *retrier) extraPatience() time.Duration {
	return time.Duration(min(r.failures, 32)) * watchInterval
}

// interrupted returns the error for an operation whose context has ended.
func (r *retrier) interrupted(ctx context.Context) error {
	err := context.Cause(ctx)
	if err != ErrClosed && err != errSendTimeout {
		err = ctx.Err()
	}
	return r.withLastFailure(err)
}

func (r *retrier) withLastFailure(err error) error {
	if r.last == nil {
		return err
	}
	return fmt.Errorf("%w (%w)", r.last, err)
}

// sleep reports whether the whole time has passed before ctx has ended.
func sleep(ctx context.Context, duration time.Duration) bool {
	if duration > 0 {
		select {
		case <-time.After(duration):
		case <-ctx.Done():
		}
	}
	return ctx.Err() == nil
}
