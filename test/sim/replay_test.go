package sim

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/cryptotest"
	"testing/synctest"
	"time"
)

// A replay needs the overlay that scripts/chaos/replayoverlay writes, and a process of its own for each scenario. The test
// binary starts these processes from its own file.
const (
	replayVariable  = "MESHGW_REPLAY"         // set by make replay
	outcomeVariable = "MESHGW_REPLAY_OUTCOME" // set in a scenario's process; names the file for its outcome
)

// An outcome is what a scenario reports besides its failure.
type outcome struct {
	Hash     string   `json:"hash"` // of the network's trace; empty outside a replay
	Verdicts verdicts `json:"verdicts"`
}

// runWorld runs f in a synctest bubble, in the way that the environment asks for.
func runWorld(t *testing.T, s scenario, f func(*world)) outcome {
	t.Helper()
	if file := os.Getenv(outcomeVariable); file != "" {
		replayHere(t, s, f, file)
		return outcome{}
	}
	t.Parallel()
	if os.Getenv(replayVariable) != "" {
		return replayInNewProcess(t, t.Name(), s.seed)
	}
	return outcome{Verdicts: runBubble(t, s, f)}
}

func runBubble(t *testing.T, s scenario, f func(*world)) (result verdicts) {
	t.Helper()
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, dir, s)
		result = w.verdicts
		defer w.end()
		f(w)
	})
	return result
}

// replayHere runs the only scenario of this process, and writes its outcome to a file.
func replayHere(t *testing.T, s scenario, f func(*world), file string) {
	t.Helper()
	cryptotest.SetGlobalRandom(t, s.seed)
	trace := sha256.New()
	counts := runBubble(t, s, func(w *world) {
		w.net.Trace(trace)
		f(w)
	})
	data, err := json.Marshal(outcome{Hash: hex.EncodeToString(trace.Sum(nil)), Verdicts: counts})
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, data, 0o600); err != nil {
		t.Fatal(err)
	}
}

// replayInNewProcess runs the subtest with the given name in another process.
func replayInNewProcess(t *testing.T, name string, seed uint64) (result outcome) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Minute) // the process's own timeout does not fire during a replay
	defer cancel()
	pattern := "^" + strings.ReplaceAll(regexp.QuoteMeta(name), "/", "$/^") + "$"
	file := filepath.Join(t.TempDir(), "outcome.json")
	cmd := exec.CommandContext(ctx, os.Args[0], "-test.run="+pattern, fmt.Sprint("-test.v=", testing.Verbose()))
	cmd.Env = append(os.Environ(), "GOMAXPROCS=1", "GOGC=off", "GOMEMLIMIT=off", outcomeVariable+"="+file)
	cmd.Env = append(cmd.Env, fmt.Sprint("MESHGW_FROM=", seed), "MESHGW_SEEDS=1") // the process must not depend on the other seeds of the run
	output, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s\nTo replay this failure at the same commit, run: make replay SEED=%d", err, output, seed)
	}
	data, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(data, &result); err != nil {
		t.Fatal(err)
	}
	t.Logf("%s\nThe hash of all network writes is %s.", output, result.Hash)
	return result
}

//test:replay
func TestASeedReplays(t *testing.T) {
	if os.Getenv(replayVariable) == "" {
		t.Skip("needs the overlay; run make sim-new")
	}
	seed := number(t, "MESHGW_FROM", 0)/4*4 + 1 // its plot has overlapping faults
	hashes := map[string]bool{}
	for _, test := range []string{"TestSeeds", "TestClientSeeds"} {
		name := fmt.Sprintf("%s/seed=%d", test, seed)
		first := replayInNewProcess(t, name, seed)
		second := replayInNewProcess(t, name, seed)
		if first.Hash != second.Hash {
			t.Errorf("two runs of %s have the hashes %s and %s", name, first.Hash, second.Hash)
		}
		if hashes[first.Hash] {
			t.Errorf("%s has the same hash as another scenario", name)
		}
		hashes[first.Hash] = true
	}
}
