package tidemark

import (
	"bytes"

	"google.golang.org/grpc/codes"
)

// Codec converts the data of records and jobs. The zero value stores []byte unchanged, and all other types
// as JSON, as the clients for Node and Python do. That JSON changes no value silently: NaN and invalid UTF-8 are
// errors, and an interface gets an integer beyond 2^53-1 as an int64, a uint64 or a *big.Int.
//
// An error makes the record a dead letter at once, or the job dead. If its cause will pass, such as an outage of a
// schema registry, return [RetryAfter] or [Postpone]. The record or job then waits, and uses no attempt.
type Codec struct {
	// Marshal returns new bytes for the data. Nil is a record without a value.
	Marshal func(data any) ([]byte, error)
	// Unmarshal fills the data to which target points. It is not called for a record without a value.
	Unmarshal func(value []byte, target any) error
}

func encode[T any](codec Codec, data T) ([]byte, error) {
	marshal := codec.Marshal
	if marshal == nil {
		if raw, isRaw := any(data).([]byte); isRaw {
			return bytes.Clone(raw), nil // The caller may reuse its buffer while the record waits.
		}
		marshal = marshalJSON
	}
	value, err := marshal(data)
	if err != nil {
		err = newError(codes.InvalidArgument, "INVALID_RECORD", "the data cannot be serialized: %w", err)
		// A handler that returns this error uses no attempt, even if it has sent outside its transaction.
		if delay, isTemporary := requestedDelay(err); isTemporary {
			err = postponeError{delay, err}
		}
		return nil, err
	}
	return value, nil
}

func decode[T any](codec Codec, value []byte, target *T) error {
	unmarshal := codec.Unmarshal
	if unmarshal == nil {
		if raw, isRaw := any(target).(*[]byte); isRaw {
			*raw = value
			return nil
		}
		unmarshal = unmarshalJSON
	}
	if value == nil {
		return nil
	}
	if err := unmarshal(value, target); err != nil {
		return newError(codes.InvalidArgument, "INVALID_RECORD", "the value cannot be deserialized: %w", err)
	}
	return nil
}

// conversionFailure returns the outcome of a handler whose input or output could not be converted.
func conversionFailure(err error) error {
	if delay, isTemporary := requestedDelay(err); isTemporary {
		return postponeError{delay, err}
	}
	return Unrecoverable(err)
}
