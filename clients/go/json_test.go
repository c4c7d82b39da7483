package tidemark

import (
	"encoding/json"
	"fmt"
	"math"
	"testing"
)

func TestLargeIntegersStayExactInEveryInterface(t *testing.T) {
	type inner struct{ Any any }
	var target struct {
		inner
		Map   map[string]inner
		List  []any
		Float float64
		Kept  json.Number
	}
	text := `{"Any": 9007199254740993, "Map": {"a": {"Any": {"b": -9007199254740992}}}, "Float": 1e17, "Kept": 1,
		"List": [9007199254740991, 18446744073709551615, 100000000000000000000, 1e17, "9007199254740993", null]}`
	is(t, unmarshalJSON([]byte(text), &target), nil)
	equal(t, target.Any, any(int64(1<<53+1)))
	equal(t, target.Map["a"].Any, any(map[string]any{"b": int64(-1 << 53)}))
	equal(t, fmt.Sprintf("%T %T %T %T %T %T", target.List...), "float64 uint64 *big.Int float64 string <nil>")
	equal(t, target.Kept, "1")
	equal(t, unmarshalJSON([]byte(`9007199254740993 1`), new(any)) != nil, true)
}

func TestALargeFloatIsNotWrittenAsAnInteger(t *testing.T) {
	text, err := marshalJSON([]any{float64(1 << 60), int64(1 << 60), "1152921504606847000", float64(1<<53 - 1)})
	is(t, err, nil)
	equal(t, string(text), `[1.152921504606847e+18,1152921504606846976,"1152921504606847000",9007199254740991]`)
}

func TestValuesThatJSONWouldChangeAreRefused(t *testing.T) {
	for _, data := range []any{math.NaN(), "\xff", map[string]int{"\xff": 1}, &struct{ List []any }{[]any{"\xff"}}} {
		is(t, errorOf(encode(Codec{}, data)), ErrInvalidRequest)
	}
	for _, data := range []any{"\ufffd", `\ufffd`, json.RawMessage(`"\ufffd"`), struct{ A, b string }{"\ufffd", "\xff"}} {
		is(t, errorOf(encode(Codec{}, data)), nil)
	}
	for text, isValid := range map[string]bool{
		"\"\xff\"": false, `"\ud83d"`: false, `"\uDE00"`: false, `"\ud83d\u0041"`: false,
		`"\ud83d\uDE00"`: true, `"\\ud83d"`: true, `"\ud7ff\n"`: true,
	} {
		equal(t, decode(Codec{}, []byte(text), new(string)) == nil, isValid)
		is(t, decode(Codec{}, []byte(text), new(json.RawMessage)), nil)
	}
}

func TestAStructThatWouldLoseAllItsFieldsIsRefused(t *testing.T) {
	type mail struct{ to string }
	type optional struct {
		To string `json:",omitempty"`
	}
	for _, data := range []any{mail{"ann"}, &mail{"ann"}} {
		is(t, errorOf(encode(Codec{}, data)), ErrInvalidRequest)
	}
	for _, data := range []any{struct{}{}, optional{}, struct{ optional }{}, map[string]int{}, json.RawMessage("{}")} {
		is(t, errorOf(encode(Codec{}, data)), nil)
	}
}
