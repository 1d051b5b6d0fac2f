package llmusage_test

import (
	"strings"
	"testing"

	"github.com/meshgw/meshgw/dataplane/protocol/llmusage"
)

func filtered(body string, size int) string {
	var f llmusage.UsageFilter
	var out []byte
	for at := 0; at < len(body); at += size {
		out = f.Append(out, []byte(body[at:min(at+size, len(body))]))
	}
	return string(f.Flush(out))
}

func TestOnlyTheEventWithTheUsageIsRemoved(t *testing.T) {
	others := ": ping\n\n" + events(
		`{"choices":[],"prompt_filter_results":[],"usage":null}`,
		`{"choices":[{"finish_reason":"stop"}],"usage":{"total_tokens":3}}`,
		`{"error":{"code":500},"usage":{"total_tokens":3}}`,
		`{"choices":[{"delta":{"content":"`+strings.Repeat("x", llmusage.LongestUsageEvent)+`"}}]}`,
		chatText,
	)
	for _, lineEnd := range []string{"\n", "\r\n"} {
		body := strings.ReplaceAll(others+events(chatUsage)+"data: [DONE]", "\n", lineEnd)
		want := strings.ReplaceAll(others+"data: [DONE]", "\n", lineEnd)
		for _, size := range []int{1, 7, len(body)} {
			if got := filtered(body, size); got != want {
				t.Errorf("got %q in pieces of %d, want %q", got, size, want)
			}
		}
	}
}

func FuzzUsageFilter(f *testing.F) {
	f.Add(events(chatText, chatUsage, "[DONE]"), uint8(3))
	f.Fuzz(func(t *testing.T, body string, size uint8) {
		whole := filtered(body, len(body))
		if got := filtered(body, int(size)+1); got != whole || (whole != body && !strings.Contains(strings.ToLower(body), "kens")) {
			t.Errorf("got %q in pieces of %d, and %q in one piece", got, int(size)+1, whole)
		}
	})
}
