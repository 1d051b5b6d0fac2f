package llmusage_test

import (
	"slices"
	"testing"

	"github.com/meshgw/meshgw/dataplane/protocol/llmusage"
)

// scanBothWays returns a scanner that has got a body at once, and a scanner that has got it byte by byte.
func scanBothWays(body string) []*llmusage.Scanner {
	var whole, split llmusage.Scanner
	whole.Scan([]byte(body))
	for i := range len(body) {
		split.Scan([]byte{body[i]})
	}
	return []*llmusage.Scanner{&whole, &split}
}

func TestUnknownCountsOfTheLastUsageAreFound(t *testing.T) {
	for body, want := range map[string]int64{
		`{"usage":{"input_tokens":5,"a_very_long_name_for_a_new_kind_of_tokens":70}}`:         70,
		`{"usage":{"a":{"b":[{"c":{"d":{"input_tokens":7}}}]},"output_tokens":1},"tokens":9}`: 7,
		`{"usageMetadata":{"promptTokenCount":5,"newTokenCount":70,"totalTokenCount":5}}`:     70,
		`{"usage":{"citation_tokens":900,"reasoning_tokens":30,"total_tokens":30}}`:           900,
		`{"usage":{"output_tokens_details":{"a":{"new_tokens":9}},"new_tokens":2}}`:           2,
		`{"usageMetadata":{"promptTokensDetails":[{"textTokenCount":9}]}}`:                    0,
		`{"usage":{"input_tokens":5,"web_search_requests":3,"new_tokens":null}}`:              0,
		events(`{"usage":{"new_tokens":5}}`, `{"usage":{"new_tokens":8}}`, `{"usage":{}}`):    8,
		messageStart + messageText + messageEnd:                                               0,
		compacted:                                                                             0,
	} {
		for _, s := range scanBothWays(body) {
			if got := s.UnreadTokens(); got != want {
				t.Errorf("%s: got %d, want %d", body, got, want)
			}
		}
	}
}

func TestIterationsOfOtherModelsAreKeptApart(t *testing.T) {
	const advised = `{"usage":{"input_tokens":30,"output_tokens":3,"iterations":[{"model":"small","input_tokens":10,"output_tokens":1},` +
		`{"input_tokens":100,"cache_read_input_tokens":50,"output_tokens":700,"model":"large"},{"model":null,"input_tokens":20,"output_tokens":2}]}}`
	want := []llmusage.Step{{Model: "large", Usage: cached(reported(150, 700), 50, 0)}}
	for _, s := range scanBothWays(events(`{"message":{"model":"small"}}`, advised, advised)) {
		if got := s.Steps(); !slices.Equal(got, want) || s.Usage(true, 0) != cached(reported(180, 703), 50, 0) {
			t.Errorf("got the steps %+v of %+v, want %+v", got, s.Usage(true, 0), want)
		}
	}
}

func TestTheLargerTotalsOfGeminiAndOfAgentsCount(t *testing.T) {
	const (
		turn = `"turn":{"usage":{"input_tokens":90,"output_tokens":60,"total_tokens":150}}`
		root = `"usage":{"input_tokens":9,"input_tokens_details":{"cached_tokens":4},"output_tokens":6,"total_tokens":15}`
	)
	for body, want := range map[string]llmusage.Usage{
		`{"usageMetadata":{"promptTokenCount":9,"candidatesTokenCount":2,"totalTokenCount":500}}`: reported(9, 491),
		events("{" + turn + "," + root + "}"):                                                     reported(90, 60),
		events("{" + root + "," + turn + "}"):                                                     reported(90, 60),
		events(`{"turn":{"usage":null},` + root + "}"):                                            cached(reported(9, 6), 4, 0),
	} {
		for _, s := range scanBothWays(body) {
			if got := s.Usage(true, estimatedInput); got != want {
				t.Errorf("%s: got %+v, want %+v", body, got, want)
			}
		}
	}
}

func TestTheLastEventOfAStreamIsRecognized(t *testing.T) {
	for body, want := range map[string]bool{
		events(chatText, chatUsage, "[DONE]"):                          true,
		messageStart + messageEnd:                                      true,
		events(`{"type":"response.completed","response":{}}`):          true,
		`data: {"type":"response.completed","response":{`:              false,
		events(chatText, chatUsage):                                    false,
		events(`{"delta":{"content":"[DONE]","type":"message_stop"}}`): false,
	} {
		for _, s := range scanBothWays(body) {
			if got := s.HasEnded(); got != want {
				t.Errorf("%s: got %v, want %v", body, got, want)
			}
		}
	}
}
