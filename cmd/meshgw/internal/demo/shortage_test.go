package demo

import (
	"net/http"
	"strings"
	"testing"
)

func TestRejectionsDuringAShortageAreReportedAndFailNoDemo(t *testing.T) {
	t.Parallel()
	s := &shortage{lostRegion: "eu"}
	var all tally
	all.add(s.note("us", http.StatusOK, answered), 0, "")
	all.add(s.note("eu", http.StatusOK, answered), 0, "")
	all.add(s.note("eu", http.StatusServiceUnavailable, failed), 0, "")
	const want = "served 100 % of their own clients, and 50 % of the requests of eu"
	if got := s.String(); !strings.Contains(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if n := all.read(); n.lost() != 1 || n.err() != nil {
		t.Errorf("%d requests are lost and the error is %v, want one and no error", n.lost(), n.err())
	}
}
