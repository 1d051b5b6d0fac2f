package jetstream

import (
	"fmt"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/broker"
)

// checkNames validates the values of --read-from and --publish-to.
func checkNames(s *broker.Settings) error {
	for topic, from := range s.ReadFrom {
		stream, filter, filtered := strings.Cut(from, "/")
		isStream := validSubject(stream, false) && !strings.Contains(stream, ".")
		if !isStream || (filtered && !validSubject(filter, true)) {
			return fmt.Errorf("--read-from %s: %q is not STREAM or STREAM/FILTER", topic, from)
		}
	}
	for topic, subject := range s.PublishTo {
		if !validSubject(subject, false) {
			return fmt.Errorf("--publish-to %s: %q is not a subject without wildcards", topic, subject)
		}
	}
	return nil
}

func validSubject(subject string, wildcards bool) bool {
	tokens := strings.Split(subject, ".")
	if slices.Contains(tokens, "") || strings.ContainsFunc(subject, func(c rune) bool { return c <= ' ' }) {
		return false
	}
	if wildcards {
		return !slices.Contains(tokens[:len(tokens)-1], ">")
	}
	return !slices.Contains(tokens, "*") && !slices.Contains(tokens, ">")
}

// overlap reports whether some subject matches both filters.
func overlap(a, b string) bool {
	x, y := strings.Split(a, "."), strings.Split(b, ".")
	for i := range min(len(x), len(y)) {
		if x[i] == ">" || y[i] == ">" {
			return true
		}
		if x[i] != y[i] && x[i] != "*" && y[i] != "*" {
			return false
		}
	}
	return len(x) == len(y)
}
