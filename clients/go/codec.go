package tidemark

import (
	"bytes"
	"encoding/json"

	"google.golang.org/grpc/codes"
)

// Codec converts the data of records and jobs. The zero value stores []byte unchanged, and all other types
// as JSON, as the clients for Node and Python do.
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
		return nil, newError(codes.InvalidArgument, "INVALID_RECORD", "the data cannot be serialized: %w", err)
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
		unmarshal = json.Unmarshal
	}
	if value == nil {
		return nil
	}
	if err := unmarshal(value, target); err != nil {
		return newError(codes.InvalidArgument, "INVALID_RECORD", "the value cannot be deserialized: %w", err)
	}
	return nil
}

// marshalJSON does not escape HTML, which would take six bytes for each angle bracket.
func marshalJSON(data any) ([]byte, error) {
	var buffer bytes.Buffer
	encoder := json.NewEncoder(&buffer)
	encoder.SetEscapeHTML(false)
	err := encoder.Encode(data)
	return bytes.TrimSuffix(buffer.Bytes(), []byte("\n")), err
}
