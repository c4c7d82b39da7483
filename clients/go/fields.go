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

// requireUnit refuses a duration such as `Timeout: 30`, which compiles but would be cut to 0 ms. One nanosecond
// is accepted, because it is the usual way to ask for no time where 0 selects the default.
func requireUnit(option string, duration time.Duration) error {
	if duration > time.Nanosecond && duration < time.Millisecond {
		return invalid("%s is %v, below the minimum of 1ms; give it a unit, as in %d * time.Second", option, duration, duration)
	}
	return nil
}

// cutText returns valid UTF-8, without which a message cannot be encoded.
func cutText(text string, maxBytes int) string {
	return strings.ToValidUTF8(text[:min(len(text), maxBytes)], "?")
}
