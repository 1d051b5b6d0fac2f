package routes

import (
	"strings"
	"testing"
	"time"
)

func TestWhatCountsAsTheDeathByATable(t *testing.T) {
	t.Parallel()
	proven := map[string]uint64{"a": 1}
	for name, tt := range map[string]struct {
		last        runRecord
		crash, boot string
		aside       string // in the reason; empty = nothing is set aside
		deaths      int
	}{
		"first run":                           {},
		"told to end":                         {last: runRecord{Phase: phaseServing, Stopped: true, New: "1:2@a", Proven: proven, Boot: "x", Deaths: 1, Suspect: "1:2@a"}, boot: "x"},
		"crashed long after":                  {last: runRecord{Phase: phaseServed, New: "1:2@a", Proven: proven, Boot: "x"}, boot: "x", crash: "panic: p"},
		"crashed taking it up":                {last: runRecord{Phase: phaseTaking, New: "1:2@a", Proven: proven, Boot: "x"}, boot: "x", crash: "panic: p", aside: "panic: p"},
		"crashed taking it up, then rebooted": {last: runRecord{Phase: phaseTaking, New: "1:2@a", Proven: proven, Boot: "x"}, boot: "y", crash: "panic: p", aside: "panic: p"},
		"killed taking it up":                 {last: runRecord{Phase: phaseTaking, New: "1:2@a", Proven: proven, Boot: "x"}, boot: "x", deaths: 1},
		"killed taking it up again":           {last: runRecord{Phase: phaseTaking, New: "1:2@a", Proven: proven, Boot: "x", Deaths: 1, Suspect: "1:2@a"}, boot: "x", aside: "died 2 times"},
		"crashed soon after":                  {last: runRecord{Phase: phaseServing, New: "1:2@a", Proven: proven, Boot: "x"}, boot: "x", crash: "panic: p", deaths: 1},
		"crashed soon after, again":           {last: runRecord{Phase: phaseServing, New: "1:2@a", Proven: proven, Boot: "x", Deaths: 1, Suspect: "1:2@a"}, boot: "x", crash: "panic: p", aside: "died 2 times"},
		"killed soon after, again":            {last: runRecord{Phase: phaseServing, New: "1:2@a", Proven: proven, Boot: "x", Deaths: 1, Suspect: "1:2@a"}, boot: "x", aside: "killed from outside"},
		"killed of another one before":        {last: runRecord{Phase: phaseServing, New: "1:2@a", Proven: proven, Boot: "x", Deaths: 1, Suspect: "1:3@b"}, boot: "x", deaths: 1},
		"killed before it had it again":       {last: runRecord{Phase: phaseServing, Proven: proven, Boot: "x", Deaths: 1, Suspect: "1:2@a"}, boot: "x", deaths: 1},
		"power cuts":                          {last: runRecord{Phase: phaseServing, New: "1:2@a", Proven: proven, Boot: "x", Deaths: 1, Suspect: "1:2@a"}, boot: "y"},
		"no table served before":              {last: runRecord{Phase: phaseTaking, Boot: "x"}, boot: "x", crash: "panic: p"},
		"it served before":                    {last: runRecord{Phase: phaseTaking, Proven: proven, Boot: "x"}, boot: "x", crash: "panic: p"},
	} {
		got := nextRun(tt.last, tt.crash, tt.boot, time.Unix(1, 0))
		reason := ""
		if got.Aside != nil {
			reason = got.Aside.Reason
		}
		if (reason != "") != (tt.aside != "") || !strings.Contains(reason, tt.aside) {
			t.Errorf("%s: set aside for %q, want %q", name, reason, tt.aside)
		}
		if got.Deaths != tt.deaths || got.Boot != tt.boot {
			t.Errorf("%s: %d deaths in boot %q, want %d in %q", name, got.Deaths, got.Boot, tt.deaths, tt.boot)
		}
	}
}

func TestATableStaysAsideOverLaterRuns(t *testing.T) {
	t.Parallel()
	aside := &asideTable{New: "1:2@a", Reason: "r"}
	for _, last := range []runRecord{{Phase: phaseServed, Aside: aside}, {Phase: phaseServing, Stopped: true, Aside: aside}, {Phase: phaseServing, Aside: aside, Deaths: 1}} {
		if got := nextRun(last, "", "", time.Unix(1, 0)); got.Aside != aside {
			t.Errorf("after %s: %+v", last.Phase, got.Aside)
		}
	}
}
