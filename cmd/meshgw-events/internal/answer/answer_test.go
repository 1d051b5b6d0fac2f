package answer_test

import (
	"testing"
	"time"

	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/answer"
)

func TestJudge(t *testing.T) {
	now := time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)
	for _, test := range []struct {
		response answer.Response
		want     answer.Verdict
		wait     time.Duration
	}{
		{answer.Response{}, answer.Pause, 0}, // nobody listens
		{answer.Response{Reached: true}, answer.Unclear, 0},
		{answer.Response{Reached: true, Status: 204}, answer.Taken, 0},
		{answer.Response{Reached: true, Status: 301}, answer.Failed, 0},
		{answer.Response{Reached: true, Status: 400}, answer.Refused, 0},
		{answer.Response{Reached: true, Status: 408}, answer.Failed, 0},
		{answer.Response{Reached: true, Status: 425}, answer.Failed, 0},
		{answer.Response{Reached: true, Status: 429}, answer.Pause, 0},
		{answer.Response{Reached: true, Status: 429, RetryAfter: "7"}, answer.Pause, 7 * time.Second},
		{answer.Response{Reached: true, Status: 429, RetryAfter: "99999999"}, answer.Pause, 5 * time.Minute},
		{answer.Response{Reached: true, Status: 500}, answer.Failed, 0},
		{answer.Response{Reached: true, Status: 503}, answer.Pause, 0},
		{answer.Response{Reached: true, Status: 503, RetryAfter: "Thu, 01 Jan 2026 12:00:09 GMT"}, answer.Pause, 9 * time.Second},
		{answer.Response{Reached: true, Status: 502, Gateway: "connect_failure"}, answer.Pause, 0},
		{answer.Response{Reached: true, Status: 404, Gateway: "no_route"}, answer.Unrouted, 0},
		{answer.Response{Reached: true, Status: 502, Gateway: "upstream_reset"}, answer.Unclear, 0},
		{answer.Response{Reached: true, Status: 503, Gateway: "no_route"}, answer.Pause, 0},
		{answer.Response{Reached: true, Status: 401, Gateway: "unauthenticated"}, answer.Unrouted, 0},
		{answer.Response{Reached: true, Status: 502}, answer.Unclear, 0},
		{answer.Response{Reached: true, Status: 504}, answer.Unclear, 0},
		{answer.Response{Reached: true, Status: 413, Gateway: "too_large"}, answer.Refused, 0},
	} {
		if got, wait := answer.Judge(test.response, now); got != test.want || wait != test.wait {
			t.Errorf("%+v: got %v after %v, want %v after %v", test.response, got, wait, test.want, test.wait)
		}
	}
}

func TestBackoffGrowsTo5s(t *testing.T) {
	var all time.Duration
	last := time.Duration(0)
	for failures := 1; failures < 100; failures++ {
		d := answer.Backoff(failures)
		if d < last || d > 5*time.Second {
			t.Fatalf("%v after %d failures, %v before", d, failures, last)
		}
		last = d
		if failures < 8 {
			all += d
		}
	}
	if all < 10*time.Second {
		t.Errorf("8 attempts take only %v", all)
	}
}
