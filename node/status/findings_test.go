package status

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/node/doctor"
)

// The facts have every problem that a part reports, and the expected text is what the doctor of 0.10.0 makes of them.
func TestTheFindingsOfPartsAreThoseOfThePreviousRelease(t *testing.T) {
	t.Parallel()
	old, want := readTestdata(t, "facts-0.10.0.jsonl"), string(readTestdata(t, "findings-0.10.0.txt"))
	if got := findingsIn(t, old); got != want {
		t.Errorf("for nodes of 0.10.0, got\n%s\nwant\n%s", got, want)
	}
	var current []byte
	for line := range bytes.Lines(old) {
		encoded, err := json.Marshal(decodeFacts(t, line))
		if err != nil {
			t.Fatal(err)
		}
		current = append(append(current, encoded...), '\n')
	}
	if got := findingsIn(t, current); got != want {
		t.Errorf("for nodes that send findings, got\n%s\nwant\n%s", got, want)
	}
}

func readTestdata(t *testing.T, name string) []byte {
	t.Helper()
	data, err := os.ReadFile("testdata/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func decodeFacts(t *testing.T, data []byte) doctor.Facts {
	t.Helper()
	var sent sentFacts
	if err := json.Unmarshal(data, &sent); err != nil {
		t.Fatal(err)
	}
	return sent.current()
}

// findingsIn diagnoses a mesh from the facts of its nodes, one on each line.
func findingsIn(t *testing.T, facts []byte) string {
	t.Helper()
	var round doctor.Survey
	for line := range bytes.Lines(facts) {
		f := decodeFacts(t, line)
		round.Now = f.Clock
		round.Answers = append(round.Answers, doctor.NodeReport{Facts: f, Asked: f.Clock, Answered: f.Clock})
	}
	d := doctor.Diagnose(round)
	var text strings.Builder
	for _, c := range d.Checks {
		for i, f := range slices.Concat(c.Findings, c.Notes) {
			fmt.Fprintf(&text, "%s, %s, note: %t, nodes: %v, region: %q, since: %s\n\t%s\n\t%s\n",
				c.Name, f.Code, i >= len(c.Findings), f.Nodes, f.Region, f.Since.Format(time.TimeOnly), f.What, f.Next)
		}
	}
	return text.String()
}
