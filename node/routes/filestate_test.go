package routes

import (
	"fmt"
	"testing"

	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/replica"
)

func TestAnInvalidFileThatComesBackIsReportedAgain(t *testing.T) {
	t.Parallel()
	const invalid = "routes: [{name: r, upstream: missing}]\n"
	n := newFileNode(t, "r=one")
	for i, text := range []string{invalid, fileOf("r=one"), invalid} {
		n.write(text)
		err := n.file.applyIfChanged()
		if isInvalid := text == invalid; (err != nil) != isInvalid || (len(n.Pending()) > 0) != isInvalid {
			t.Errorf("step %d: got the error %v and the status %v", i, err, n.Pending())
		}
	}
}

func TestTheStatesOfAWatchedFile(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		err                  error
		want                 fileState
		isProblem, isRefusal bool
	}{
		{nil, fileApplied, false, false},
		{fmt.Errorf("%w at 5 %%", ErrOnTrial), fileOnTrial, false, false},
		{routetable.Problems{{Message: "unknown key"}}, fileInvalid, true, true},
		{fmt.Errorf("%w: more requests fail", ErrTakenBack), fileTakenBack, true, true},
		{errBeingWritten, fileBlocked, true, false},
	} {
		for from := range fileTakenBack + 1 {
			s := fileStatus{state: from}.after(fileLook{sum: "a", version: 1, err: tt.err})
			if s.state != tt.want || (s.problem() != nil) != tt.isProblem || s.hasRefused("a", 1) != tt.isRefusal {
				t.Errorf("from state %d with %v: got %+v with the problem %v", from, tt.err, s, s.problem())
			}
			if s.hasRefused("b", 1) || s.hasRefused("a", 2) {
				t.Errorf("%v also holds for another content or table", tt.err)
			}
			if got := (fileStatus{state: from}).after(fileLook{err: replica.ErrStale}); got.state != from {
				t.Errorf("a stale look leads from state %d to %d", from, got.state)
			}
		}
	}
}
