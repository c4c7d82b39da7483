package tidemark

import (
	"testing"
	"time"
)

// The shared suite covers the writes in a transaction.
func TestAMarshalThatSaysLaterPostponesTheHandlerThatSends(t *testing.T) {
	codec := Codec{Marshal: func(any) ([]byte, error) { return nil, RetryAfter(time.Second, nil) }}
	_, err := encode(codec, 1)
	if result := jobResult(nil, nil, err); result.GetReleased().GetDelayMs() != 1000 {
		t.Fatalf("the job is not postponed by a second: %v", result)
	}
}
