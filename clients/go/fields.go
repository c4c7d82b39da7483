// These functions convert options to the fields of requests.

package tidemark

import (
	"math"
	"strings"
	"time"
)

func orZero[T any](pointer *T) (value T) {
	if pointer != nil {
		value = *pointer
	}
	return value
}

// optional leaves a field absent if its value is zero.
func optional[T comparable](value T) *T {
	var zero T
	if value == zero {
		return nil
	}
	return &value
}

// clamp32 keeps a number that is too large from wrapping around into the valid range.
func clamp32[T int | int64](number T) int32 {
	return int32(max(math.MinInt32, min(number, math.MaxInt32)))
}

func milliseconds(duration time.Duration) int32 { return clamp32(duration.Milliseconds()) }

// cutText returns valid UTF-8, without which a message cannot be encoded.
func cutText(text string, maxBytes int) string {
	return strings.ToValidUTF8(text[:min(len(text), maxBytes)], "?")
}
