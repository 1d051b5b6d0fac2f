package check

import (
	"iter"
	"strconv"
	"strings"

	"github.com/meshgw/meshgw/routetable/canonical"
)

// Limits that keep the cost of a table bounded, wherever it comes from.
const (
	MaxList = 1024    // elements of a list
	MaxText = 8 << 10 // bytes of a path, URL or header value
)

// Reporter reports an error in a field. Its methods check a value and report what is wrong with it.
type Reporter func(field, format string, args ...any)

// fail reports an error. It copies the field, so that the paths of valid fields stay on the stack.
func (report Reporter) fail(field, format string, args ...any) {
	report(strings.Clone(field), format, args...)
}

// Element returns the path of a list element, such as routes[0].
func Element(list string, i int) string { return list + "[" + strconv.Itoa(i) + "]" }

// Bounded checks the length of a list and returns false if it is too long to check its elements.
func (report Reporter) Bounded(field string, n int) bool {
	if n > MaxList {
		report.fail(field, "expected at most %d elements, got %d", MaxList, n)
	}
	return n <= MaxList
}

// Each yields the path and value of each element of a list, unless the list is too long.
func (report Reporter) Each(field string, list []string) iter.Seq2[string, string] {
	return func(yield func(field, value string) bool) {
		if !report.Bounded(field, len(list)) {
			return
		}
		for i, value := range list {
			if !yield(Element(field, i), value) {
				return
			}
		}
	}
}

// NotEmpty rejects an empty list in a field where an absent list means the default, because the
// author of an empty list probably expects "none". These fields have the JSON option
// omitzero, so that other nodes see an empty list, too.
func (report Reporter) NotEmpty(field string, list []string) {
	if list != nil && len(list) == 0 {
		report.fail(field, "the list is empty: add an element, or remove the key to use the default")
	}
}

// Range checks a number.
func (report Reporter) Range(field string, n, low, high int64) {
	if n < low || n > high {
		report.fail(field, "expected %d to %d, got %d", low, high, n)
	}
}

// OptionalRange checks an optional number; 0 means that it is absent.
func (report Reporter) OptionalRange(field string, n, high int64) {
	if n != 0 {
		report.Range(field, n, 1, high)
	}
}

// Host checks a host name or address.
func (report Reporter) Host(field, host string) {
	if !canonical.IsHost(host) {
		report.fail(field, "expected a host name or address without port, got %q", host)
	}
}

// HostPort checks a Host header, which may have a port.
func (report Reporter) HostPort(field, host string) {
	if !isHostPort(host) {
		report.fail(field, "expected a host with or without a port, got %q", host)
	}
}

// Path checks a path without a query.
func (report Reporter) Path(field, path string) {
	switch {
	case len(path) > MaxText:
		report.fail(field, "expected at most %d bytes, got %d", MaxText, len(path))
	case !canonical.IsPath(path):
		report.fail(
			field,
			"expected a path that begins with /, without // or dot segments and without a query, got %q",
			path,
		)
	}
}

// HeaderName checks the name of a header.
func (report Reporter) HeaderName(field, name string) {
	if !IsToken(name) {
		report.fail(field, "expected a header name, got %q", name)
	}
}

// HeaderValue checks the value of a header.
func (report Reporter) HeaderValue(field, value string) {
	if len(value) > MaxText || !IsHeaderValue(value) {
		report.fail(
			field,
			"expected at most %d bytes, without control characters and without spaces at the ends",
			MaxText,
		)
	}
}
