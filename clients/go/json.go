// The package encoding/json changes some values without an error: it replaces invalid text, and rounds large
// integers in an interface. These functions keep such a value exact, or fail. They first look at the bytes, so
// that ordinary data needs no further reflection.

package tidemark

import (
	"bytes"
	"cmp"
	"encoding"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/big"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

const (
	// A float64 holds every integer up to this one, which has longNumberDigits digits.
	maxSafeInteger   = 1<<53 - 1
	longNumberDigits = 16
)

var stringOrNumber = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|-?\d[\d.eE+-]*`)

// marshalJSON does not escape HTML, which would take six bytes for each angle bracket.
func marshalJSON(data any) ([]byte, error) {
	var buffer bytes.Buffer
	encoder := json.NewEncoder(&buffer)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(data); err != nil {
		return nil, err
	}
	text := bytes.TrimSuffix(buffer.Bytes(), []byte("\n"))
	if string(text) == "{}" && hasOnlyUnexportedFields(reflect.ValueOf(data)) {
		return nil, fmt.Errorf("%T has no exported field, so it would be stored as {}; begin the names of its fields with capital letters", data)
	}
	if !hasLongNumber(text) && !bytes.Contains(text, []byte(`\ufffd`)) && !bytes.Contains(text, []byte("\ufffd")) {
		return text, nil
	}
	found := literals{floats: map[string]float64{}, integers: map[string]bool{}}
	if err := found.collect(reflect.ValueOf(data)); err != nil {
		return nil, err
	}
	return found.withExponents(text), nil
}

// hasOnlyUnexportedFields reports whether the value is a struct with fields, all of which encoding/json drops.
func hasOnlyUnexportedFields(value reflect.Value) bool {
	value = reflect.Indirect(value)
	if value.Kind() != reflect.Struct || convertsItself[json.Marshaler](value) {
		return false
	}
	fields := reflect.VisibleFields(value.Type())
	return !slices.ContainsFunc(fields, reflect.StructField.IsExported) &&
		slices.ContainsFunc(fields, func(field reflect.StructField) bool { return field.Type.Size() > 0 })
}

// hasLongNumber reports whether the text has longNumberDigits digits in a row.
func hasLongNumber(text []byte) bool {
	isDigit := func(at int) bool { return at >= 0 && at < len(text) && text[at]-'0' < 10 }
	for at := longNumberDigits - 1; at < len(text); at += longNumberDigits {
		if !isDigit(at) {
			continue
		}
		first, last := at, at
		for isDigit(first - 1) {
			first--
		}
		for isDigit(last + 1) {
			last++
		}
		if isFraction := first > 0 && text[first-1] == '.'; !isFraction && last-first+1 >= longNumberDigits {
			return true
		}
	}
	return false
}

// literals holds the large numbers of some data, by the text that encoding/json writes for them.
type literals struct {
	floats   map[string]float64
	integers map[string]bool
}

// collect visits the values that encoding/json has written, and fails for invalid text.
func (l literals) collect(value reflect.Value) (err error) {
	if !value.IsValid() || convertsItself[json.Marshaler](value) || convertsItself[encoding.TextMarshaler](value) {
		return nil
	}
	switch kind := value.Kind(); {
	case kind == reflect.String && !utf8.ValidString(value.String()):
		return fmt.Errorf("the string %.40q is not valid UTF-8; use []byte for binary data", value.String())
	case value.CanFloat() && math.Abs(value.Float()) > maxSafeInteger:
		l.floats[strconv.FormatFloat(value.Float(), 'f', -1, value.Type().Bits())] = value.Float()
	case value.CanInt() && math.Abs(float64(value.Int())) > maxSafeInteger:
		l.integers[strconv.FormatInt(value.Int(), 10)] = true
	case value.CanUint() && value.Uint() > maxSafeInteger:
		l.integers[strconv.FormatUint(value.Uint(), 10)] = true
	case kind == reflect.Map:
		for entry := value.MapRange(); err == nil && entry.Next(); {
			err = cmp.Or(l.collect(entry.Key()), l.collect(entry.Value()))
		}
	default:
		eachPart(value, func(part reflect.Value) { err = cmp.Or(err, l.collect(part)) })
	}
	return err
}

// withExponents rewrites the large floats. Without an exponent, every reader would take their rounded digits for
// an exact integer.
func (l literals) withExponents(text []byte) []byte {
	if len(l.floats) == 0 {
		return text
	}
	return stringOrNumber.ReplaceAllFunc(text, func(token []byte) []byte {
		if number, isFloat := l.floats[string(token)]; isFloat && !l.integers[string(token)] {
			return strconv.AppendFloat(nil, number, 'e', -1, 64)
		}
		return token
	})
}

// unmarshalJSON is like [json.Unmarshal], but an interface gets an exact value for an integer beyond 2^53-1.
func unmarshalJSON(text []byte, target any) error {
	if _, isRaw := target.(*json.RawMessage); !isRaw && !isValidText(text) {
		return errors.New("it has invalid UTF-8 or half of a surrogate pair; read it as []byte or json.RawMessage")
	}
	if !hasLongNumber(text) {
		return json.Unmarshal(text, target)
	}
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	if err := decoder.Decode(target); err != nil {
		return err
	}
	if len(bytes.TrimSpace(text[decoder.InputOffset():])) > 0 {
		return errors.New("it has further text after the JSON value")
	}
	return replaceNumbers(reflect.ValueOf(target))
}

// isValidText reports whether JSON has only valid UTF-8, and no escape for half of a surrogate pair alone.
func isValidText(text []byte) bool {
	for rest := text; ; {
		_, escape, found := bytes.Cut(rest, []byte(`\`))
		switch half := surrogateHalf(escape); {
		case !found || len(escape) == 0:
			return utf8.Valid(text)
		case half == 0:
			rest = escape[1:]
		case half == 1 && len(escape) > 5 && escape[5] == '\\' && surrogateHalf(escape[6:]) == 2:
			rest = escape[7:]
		default:
			return false
		}
	}
}

// surrogateHalf takes the text after a backslash. It returns 1 or 2 for that half of a surrogate pair, or else 0.
func surrogateHalf(escape []byte) int {
	switch {
	case len(escape) < 3 || escape[0] != 'u' || escape[1] != 'd' && escape[1] != 'D' || escape[2] < '8':
		return 0
	case strings.IndexByte("89abAB", escape[2]) >= 0:
		return 1
	}
	return 2
}

// replaceNumbers converts each [json.Number] that the decoder has put into an interface.
func replaceNumbers(value reflect.Value) (err error) {
	switch kind := value.Kind(); {
	case !value.IsValid() || convertsItself[json.Unmarshaler](value):
	case kind == reflect.Interface && value.CanSet() && !value.IsNil() && value.Elem().Type() == reflect.TypeFor[json.Number]():
		number, err := exactNumber(value.Elem().String())
		value.Set(reflect.ValueOf(number))
		return err
	case kind == reflect.Map:
		// The entries of a map cannot be changed in place.
		element := reflect.New(value.Type().Elem()).Elem()
		for entry := value.MapRange(); err == nil && entry.Next(); {
			element.SetIterValue(entry)
			err = replaceNumbers(element)
			value.SetMapIndex(entry.Key(), element)
		}
	default:
		eachPart(value, func(part reflect.Value) { err = cmp.Or(err, replaceNumbers(part)) })
	}
	return err
}

// exactNumber returns a float64, or for a large integer the first of int64, uint64 and *big.Int that holds it.
func exactNumber(literal string) (any, error) {
	number, err := strconv.ParseFloat(literal, 64)
	if math.Abs(number) <= maxSafeInteger || strings.ContainsAny(literal, ".eE") {
		return number, err
	}
	integer, _ := new(big.Int).SetString(literal, 10) // The decoder has checked the syntax.
	switch {
	case integer.IsInt64():
		return integer.Int64(), nil
	case integer.IsUint64():
		return integer.Uint64(), nil
	}
	return integer, nil
}

// convertsItself reports whether encoding/json leaves the value to its own method of the interface Converter.
func convertsItself[Converter any](value reflect.Value) bool {
	if value.CanAddr() {
		value = value.Addr()
	}
	return value.Type().Implements(reflect.TypeFor[Converter]())
}

// eachPart visits the elements, the fields or the target of a value, as far as encoding/json sees them.
func eachPart(value reflect.Value, visit func(reflect.Value)) {
	switch value.Kind() {
	case reflect.Pointer, reflect.Interface:
		visit(value.Elem())
	case reflect.Slice, reflect.Array:
		if value.Type().Elem().Kind() != reflect.Uint8 {
			for i := range value.Len() {
				visit(value.Index(i))
			}
		}
	case reflect.Struct:
		for i := range value.NumField() {
			field := value.Type().Field(i)
			isPromoted := field.Anonymous && reflect.Indirect(value.Field(i)).Kind() == reflect.Struct
			if (field.IsExported() || isPromoted) && field.Tag.Get("json") != "-" {
				visit(value.Field(i))
			}
		}
	}
}
