// Package values defines the durations and sizes of route files. A feature's configuration uses these
// types, because it cannot import routetable.
package values

import (
	"errors"
	"fmt"
	"math"
	"math/big"
	"strconv"
	"strings"
	"time"
)

// Duration is a duration such as 500ms, 30s, 5m or 1d. 0 needs no unit.
type Duration time.Duration

// Bytes is a size such as 512, 64KiB or 10MB.
type Bytes int64

// String returns the shortest form, such as 5m instead of 5m0s.
func (d Duration) String() string {
	text := time.Duration(d).String() // such as 5m0s or 1h0m0s
	if short, ok := strings.CutSuffix(text, "m0s"); ok {
		text = short + "m"
	}
	if short, ok := strings.CutSuffix(text, "h0m"); ok {
		text = short + "h"
	}
	return text
}

// MarshalText returns the same as String.
func (d Duration) MarshalText() ([]byte, error) { return []byte(d.String()), nil }

// UnmarshalText parses the syntax of ParseDuration.
func (d *Duration) UnmarshalText(text []byte) error {
	v, err := ParseDuration(string(text))
	if err == nil {
		*d = Duration(v)
	}
	return err
}

var errDuration = errors.New("expected a duration such as 500ms, 30s or 5m")

// ParseDuration is like time.ParseDuration, but the duration can begin with days of 24 hours, as in 1d or 1d12h. A
// negative duration is an error.
func ParseDuration(text string) (time.Duration, error) {
	number, rest, hasDays := strings.Cut(text, "d")
	if !hasDays {
		number = "0"
		rest = text
	} else if rest == "" {
		rest = "0"
	}
	hours, daysErr := time.ParseDuration(number + "h")
	others, err := time.ParseDuration(rest)
	isWellFormed := daysErr == nil && err == nil && isDecimal(number)
	if !isWellFormed || others < 0 || hours > (math.MaxInt64-others)/24 {
		return 0, errDuration
	}
	return 24*hours + others, nil
}

// isDecimal reports whether text has only digits and points.
func isDecimal(text string) bool { return text != "" && strings.Trim(text, "0123456789.") == "" }

// UnmarshalJSON parses a string, or the number 0.
func (d *Duration) UnmarshalJSON(data []byte) error { return d.UnmarshalText(Unquoted(data)) }

// MarshalText uses the largest unit that gives a whole number.
func (b Bytes) MarshalText() ([]byte, error) {
	for _, u := range []struct {
		size int64
		name string
	}{{1 << 40, "TiB"}, {1 << 30, "GiB"}, {1 << 20, "MiB"}, {1 << 10, "KiB"}} {
		if b != 0 && int64(b)%u.size == 0 {
			return []byte(strconv.FormatInt(int64(b)/u.size, 10) + u.name), nil
		}
	}
	return strconv.AppendInt(nil, int64(b), 10), nil
}

// maxSizeText bounds the cost of parsing a size. The largest size has 19 digits.
const maxSizeText = 64

var errSize = errors.New("expected a size such as 512, 64KiB or 10MiB")

// UnmarshalText parses a number with an optional unit. KiB, MiB, GiB and TiB are powers of two, and kB, MB, GB and TB are
// powers of ten. The result must be a whole number of bytes.
func (b *Bytes) UnmarshalText(text []byte) error {
	number := strings.TrimRight(string(text), "BKMGTIbkmgti")
	unit := strings.ToLower(string(text[len(number):]))
	number = strings.TrimPrefix(strings.TrimSuffix(number, " "), "+")
	number = strings.TrimSuffix(number, ".0")
	if len(text) > maxSizeText || !isDecimal(number) {
		return errSize
	}
	if len(unit) == 1 && strings.Contains("kmgt", unit) { // a power of two in nginx, and of ten in Caddy and Kubernetes
		return fmt.Errorf("expected a size with a whole unit, such as %s%siB", number, strings.ToUpper(unit))
	}
	factor, isUnit := map[string]int64{
		"": 1, "b": 1,
		"kb": 1e3, "mb": 1e6, "gb": 1e9, "tb": 1e12,
		"kib": 1 << 10, "mib": 1 << 20, "gib": 1 << 30, "tib": 1 << 40,
	}[unit]
	size, isNumber := new(big.Rat).SetString(number)
	isAmbiguous := factor == 1 && strings.Contains(number, ".") // 1.000 may mean a thousand
	if !isUnit || !isNumber || isAmbiguous {
		return errSize
	}
	size.Mul(size, big.NewRat(factor, 1))
	if !size.IsInt() || !size.Num().IsInt64() {
		return errSize
	}
	*b = Bytes(size.Num().Int64())
	return nil
}

// UnmarshalJSON parses a string, or a number of bytes.
func (b *Bytes) UnmarshalJSON(data []byte) error { return b.UnmarshalText(Unquoted(data)) }

// Unquoted returns the content of a JSON string, or a number unchanged. It does not decode
// escapes: the values parsed here have none, and the parsers reject a backslash.
func Unquoted(data []byte) []byte {
	if n := len(data); n >= 2 && data[0] == '"' {
		return data[1 : n-1]
	}
	return data
}
