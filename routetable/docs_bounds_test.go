package routetable_test

import (
	"encoding/json"
	"reflect"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"
)

// statedBounds matches the forms "`1` to `10`", "at least `1s`" and "up to `1h`".
var statedBounds = regexp.MustCompile("^(?:`(\\w+)` to `(\\w+)`|at least `(\\w+)`|up to `(\\w+)`)$")

// beyond returns a number or a duration as JSON, moved by step units or milliseconds.
func beyond(t *testing.T, bound string, step int) string {
	t.Helper()
	if n, err := strconv.Atoi(bound); err == nil {
		return strconv.Itoa(n + step)
	}
	d, err := time.ParseDuration(bound)
	if err != nil {
		t.Fatal(err)
	}
	return strconv.Quote((d + time.Duration(step)*time.Millisecond).String())
}

// errorWith returns the validator's message about one key, after setting that key in the example of its block.
// It returns "" if the value is valid.
func errorWith(t *testing.T, b *block, f reflect.StructField, value string) string {
	t.Helper()
	file, found := decodeExample(t, b)
	field := found.FieldByIndex(f.Index)
	if err := json.Unmarshal([]byte(value), field.Addr().Interface()); err != nil {
		t.Fatal(err)
	}
	if field.IsZero() && f.Tag.Get("json") != keyOf(f) {
		return "expected a value other than 0" // the reader of route files rejects a zero that would mean "absent"
	}
	for _, p := range file.Validate().Errors() {
		if strings.HasSuffix(p.Path, "."+keyOf(f)) {
			return p.Message
		}
	}
	return ""
}

func TestTheReferenceStatesTheBoundsOfTheValidator(t *testing.T) {
	t.Parallel()
	comments, checked := specComments(t), 0
	for _, b := range allBlocks() {
		for f := range b.typ.Fields() {
			_, allowed, _ := splitComment(comments[b.typ.Name()+"."+f.Name])
			bounds := statedBounds.FindStringSubmatch(allowed)
			if kind, _ := valueType(f.Type); bounds == nil || kind == "size" {
				continue
			}
			for step, bound := range map[int]string{-1: bounds[1] + bounds[3], 1: bounds[2] + bounds[4]} {
				if bound == "" {
					continue
				}
				within := errorWith(t, b, f, beyond(t, bound, 0))
				if within != "" && !strings.HasPrefix(within, "expected") {
					continue // the value conflicts with another key of the example
				}
				checked++
				if within != "" || errorWith(t, b, f, beyond(t, bound, step)) == "" {
					t.Errorf("%s.%s: the comment says %q, but %s is not the validator's bound", b.typ.Name(), f.Name, allowed, bound)
				}
			}
		}
	}
	if checked < 40 {
		t.Errorf("checked only %d bounds", checked)
	}
}
