// A handler tells the library with its error what should happen to a record or job.

package tidemark

import (
	"errors"
	"fmt"
	"runtime/debug"
	"time"
)

// The brokers accept no longer delay before an attempt.
const maxDelay = 7 * 24 * time.Hour

// Unrecoverable marks the error of a handler for which another attempt cannot help. The record becomes a dead
// letter at once, or the job is dead. It returns nil for nil.
func Unrecoverable(err error) error {
	if err == nil {
		return nil
	}
	return unrecoverableError{err}
}

// RetryAfter returns an error that fails the attempt, and replaces its backoff with a delay of up to 7 days.
func RetryAfter(delay time.Duration, err error) error {
	if err == nil {
		err = fmt.Errorf("retry after %v", delay)
	}
	return retryAfterError{err, min(max(delay, 0), maxDelay)}
}

// Postpone returns an error that repeats the job or record after a delay of up to 7 days. It uses no attempt.
func Postpone(delay time.Duration) error { return postponeError{delay: min(max(delay, 0), maxDelay)} }

type unrecoverableError struct{ error }

func (e unrecoverableError) Unwrap() error { return e.error }

func isUnrecoverable(err error) bool { return errors.As(err, new(unrecoverableError)) }

type retryAfterError struct {
	error
	delay time.Duration
}

func (e retryAfterError) Unwrap() error { return e.error }

type postponeError struct {
	delay time.Duration
	cause error // It is the error of a codec, or nil if a handler has asked for the delay.
}

func (e postponeError) Error() string {
	if e.cause != nil {
		return e.cause.Error()
	}
	return fmt.Sprintf("postponed by %v", e.delay)
}

func (e postponeError) Unwrap() error { return e.cause }

// requestedDelay returns the delay of a [Postpone] or [RetryAfter] within err.
func requestedDelay(err error) (_ time.Duration, isRequested bool) {
	if postponed := (postponeError{}); errors.As(err, &postponed) {
		return postponed.delay, true
	}
	chosen := retryAfterError{}
	isRequested = errors.As(err, &chosen)
	return chosen.delay, isRequested
}

type panicError struct {
	value any
	stack string
}

func (e *panicError) Error() string { return fmt.Sprintf("panic: %v", e.value) }

// errGoexit is the outcome of a handler that neither returns nor panics, as after t.Fatal in a test.
var errGoexit = errors.New("the handler has called runtime.Goexit")

// guarded turns a panic of the application's code into an error.
func guarded(run func() error) (err error) {
	defer func() {
		if value := recover(); value != nil {
			err = &panicError{value, string(debug.Stack())}
		}
	}()
	if err = run(); err != nil {
		_ = err.Error() // A nil pointer within the error panics here, and not later in the library.
	}
	return err
}

func stackOf(err error) string {
	if failure := (*panicError)(nil); errors.As(err, &failure) {
		return failure.stack
	}
	return ""
}

// failureAttributes describes the error of a handler for the log.
func failureAttributes(err error, attributes ...any) []any {
	attributes = append(attributes, "error", err)
	if stack := stackOf(err); stack != "" {
		attributes = append(attributes, "stack", stack)
	}
	return attributes
}
