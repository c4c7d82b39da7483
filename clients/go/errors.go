package tidemark

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	pb "tidemark/v1"
)

// These are the classes of an [Error], for [errors.Is].
var (
	// ErrUnavailable means that the time has run out during an outage or an overload. A write may or may
	// not be stored.
	ErrUnavailable = errors.New("tidemark: unavailable")
	// ErrAuthentication means that a password, token or certificate is missing, wrong or expired.
	ErrAuthentication = errors.New("tidemark: authentication failed")
	// ErrPermissionDenied means that an ACL is missing.
	ErrPermissionDenied = errors.New("tidemark: permission denied")
	// ErrInvalidRequest means that an option, record or job is invalid or too large.
	ErrInvalidRequest = errors.New("tidemark: invalid request")
	// ErrNotFound means that a topic, partition, queue or job does not exist.
	ErrNotFound = errors.New("tidemark: not found")
	// ErrConflict means that the request does not fit the state of the cluster.
	ErrConflict = errors.New("tidemark: conflict")
)

// ErrClosed is returned by the calls of a closed client or producer.
var ErrClosed = errors.New("tidemark: the client or producer is closed")

// Error is a failure that a broker has reported, or that has kept a request from reaching one.
type Error struct {
	// Name is the broker's name of the error, such as MESSAGE_TOO_LARGE. It is NETWORK_EXCEPTION if no
	// broker has responded.
	Name string
	// Message states the cause, and what to do.
	Message string
	// Code is the gRPC status.
	Code codes.Code

	cause    error
	pushback time.Duration // The broker has asked for this delay before a retry.
}

const networkException = "NETWORK_EXCEPTION"

// Error returns the name and the message.
func (e *Error) Error() string { return e.Name + ": " + e.Message }

// Unwrap returns the local cause, such as the error of a codec, or nil.
func (e *Error) Unwrap() error { return e.cause }

// GRPCStatus lets [status.Code] read the error.
func (e *Error) GRPCStatus() *status.Status { return status.New(e.Code, e.Error()) }

// Is reports whether the error belongs to a class, such as [ErrNotFound].
func (e *Error) Is(class error) bool {
	switch e.Code {
	case codes.Unavailable, codes.DeadlineExceeded, codes.ResourceExhausted,
		codes.Internal, codes.Canceled, codes.Unknown, codes.Unimplemented: // Proxies report outages with these.
		return class == ErrUnavailable
	case codes.Unauthenticated:
		return class == ErrAuthentication
	case codes.PermissionDenied:
		return class == ErrPermissionDenied
	case codes.InvalidArgument:
		return class == ErrInvalidRequest
	case codes.NotFound:
		return class == ErrNotFound
	case codes.AlreadyExists, codes.Aborted, codes.FailedPrecondition, codes.OutOfRange:
		return class == ErrConflict
	}
	return false
}

func newError(code codes.Code, name, format string, args ...any) *Error {
	text := fmt.Errorf(format, args...)
	return &Error{Name: name, Message: text.Error(), Code: code, cause: errors.Unwrap(text)}
}

func invalid(format string, args ...any) *Error {
	return newError(codes.InvalidArgument, "INVALID_REQUEST", format, args...)
}

func unavailable(format string, args ...any) *Error {
	return newError(codes.Unavailable, networkException, format, args...)
}

// detailsOf returns the Error in the chain of err, or an empty one.
func detailsOf(err error) *Error {
	details := &Error{}
	errors.As(err, &details)
	return details
}

// isOutage reports whether a call has failed temporarily, other than by a broker's refusal to begin it.
func isOutage(err error) bool {
	return errors.Is(err, ErrUnavailable) && detailsOf(err).Code != codes.ResourceExhausted
}

// isUnknownMethod tells a broker that lacks a method from a proxy that has no broker, and so responds with 404.
func isUnknownMethod(err error) bool {
	details := detailsOf(err)
	return details.Code == codes.Unimplemented && !strings.Contains(details.Message, "HTTP status code")
}

// statusError converts the error of a gRPC call.
func statusError(err error, trailer metadata.MD) *Error {
	failure := status.Convert(err)
	e := &Error{Name: networkException, Message: failure.Message(), Code: failure.Code()}
	for _, text := range trailer.Get("grpc-retry-pushback-ms") {
		if ms, err := strconv.Atoi(text); err == nil {
			e.pushback = time.Duration(ms) * time.Millisecond
		}
	}
	for _, detail := range failure.Details() {
		if info, ok := detail.(*errdetails.ErrorInfo); ok && info.Domain == "tidemark" {
			e.Name, e.Message = info.Reason, strings.TrimPrefix(e.Message, info.Reason+": ")
			return e
		}
	}
	// gRPC reports two permanent errors with the statuses of temporary ones. Only the text identifies them.
	switch {
	case e.Code == codes.ResourceExhausted && strings.Contains(e.Message, "larger than max"):
		e.Name, e.Code = "MESSAGE_TOO_LARGE", codes.InvalidArgument
	case e.Code == codes.Internal && strings.Contains(e.Message, "error while marshaling"):
		e.Name, e.Code = "INVALID_REQUEST", codes.InvalidArgument
	}
	return e
}

// itemError converts the error of one record or job, which has no status of its own.
func itemError(item *pb.ItemError) error {
	if item == nil {
		return nil
	}
	code := codes.InvalidArgument
	switch {
	case strings.HasPrefix(item.Name, "UNKNOWN_TOPIC"):
		code = codes.NotFound
	case strings.HasSuffix(item.Name, "AUTHORIZATION_FAILED"):
		code = codes.PermissionDenied
	case item.Retriable, item.Name == "REQUEST_TIMED_OUT":
		code = codes.Unavailable
	}
	return &Error{Name: item.Name, Message: item.Message, Code: code}
}
