package demo

import (
	"strings"
	"testing"
	"time"
)

func TestWhatClientsNotice(t *testing.T) {
	for _, c := range []struct {
		status int
		killed bool
		want   outcome
	}{
		{200, false, answered},
		{200, true, answered},
		{429, false, limited},
		{503, false, failed},
		{503, true, failed}, // the node could still respond
		{0, false, failed},
		{0, true, cut},
		{500, false, errored},
	} {
		if got := judge(c.status, c.killed); got != c.want {
			t.Errorf("status %d, killed %t: got %d, want %d", c.status, c.killed, got, c.want)
		}
	}
}

func TestWhatIsSaidOfIt(t *testing.T) {
	for _, c := range []struct {
		noticed
		text, err string
	}{
		{noticed{}, "0 requests, 0 failed, slowest response 0 ms", ""},
		{noticed{requests: 9, slowest: 7 * time.Millisecond}, "9 requests, 0 failed, slowest response 7 ms", ""},
		{noticed{requests: 9, cut: 2}, "9 requests, 2 failed (2 under way at the killed node), slowest response 0 ms", ""},
		{noticed{requests: 9, cut: 2, failed: 1, reason: "503"}, "9 requests, 3 failed (2 under way", "1 of 9 requests failed, the last one with: 503"},
		{noticed{requests: 9, late: 60 * time.Millisecond}, "(this machine is busy: it was up to 60 ms late itself)", ""},
		{noticed{requests: 9, failed: 1, late: 2 * time.Second, reason: "503"}, "9 requests, 1 failed", "this machine is too busy"},
	} {
		if got := c.String(); !strings.Contains(got, c.text) {
			t.Errorf("%+v is told as %q, want %q", c.noticed, got, c.text)
		}
		got := ""
		if err := c.noticed.err(); err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, c.err) || (got == "") != (c.err == "") {
			t.Errorf("%+v ends with error %q, want %q", c.noticed, got, c.err)
		}
	}
}

func TestTallyAddsUp(t *testing.T) {
	total := &tally{}
	first, second := &tally{within: total}, &tally{within: total}
	first.add(answered, 3*time.Millisecond, "")
	first.add(failed, time.Second, "503")
	second.add(cut, time.Second, "reset")
	second.noteLate(time.Minute)
	want := noticed{requests: 3, failed: 1, cut: 1, slowest: 3 * time.Millisecond, late: time.Minute, reason: "503, after 1000 ms"}
	if got := total.read(); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if got := second.read(); got.requests != 1 || got.failed != 0 {
		t.Errorf("the second has %+v", got)
	}
}

func TestTable(t *testing.T) {
	want := `FAULT                     REQUESTS  FAILED   SLOWEST
none, for comparison           360       0     12 ms
killed node                   1200       3     30 ms
`
	got := table([]row{
		{"none, for comparison", &tally{sum: noticed{requests: 360, slowest: 12 * time.Millisecond}}},
		{"killed node", &tally{sum: noticed{requests: 1200, cut: 1, failed: 2, slowest: 30 * time.Millisecond}}},
	})
	if got != want {
		t.Errorf("got:\n%swant:\n%s", got, want)
	}
}
