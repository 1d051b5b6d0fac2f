package gossip

import (
	"bytes"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"

	"golang.org/x/time/rate"
)

func TestLinesOfSerfAreForOperators(t *testing.T) {
	for line, want := range map[string]string{
		"[WARN] memberlist: Refuting a dead message (from: a)":    "",
		"[WARN] memberlist: Refuting a suspect message (from: a)": `"level":"warn","part":"serf","message":"another node got no answer from this one`,
		"[INFO] serf: EventMemberJoin: a":                         "",
		"[ERR] memberlist: Failed to send gossip to 10.0.0.1:7946: write udp [::]:7946->10.0.0.1:7946: use of closed network connection": "",
		"[ERR] serf: Failed to decode tags: x": `"level":"error","part":"serf","message":"serf: Failed to decode tags: x"`,
	} {
		var out bytes.Buffer
		b := &logBridge{log: zerolog.New(&out).Level(zerolog.InfoLevel), stats: &stats{}, rate: rate.NewLimiter(maxLogLines, maxLogLines)}
		if _, err := b.Write([]byte("2026/01/02 15:04:05 " + line + "\n")); err != nil {
			t.Fatal(err)
		}
		if got := out.String(); (got == "") != (want == "") || !strings.Contains(got, want) {
			t.Errorf("%s: logged %q, want %q", line, got, want)
		}
	}
}

func TestAPeerThatCannotBeReachedIsLoggedOnceAMinute(t *testing.T) {
	var out bytes.Buffer
	b := &logBridge{log: zerolog.New(&out), stats: &stats{}, rate: rate.NewLimiter(maxLogLines, maxLogLines)}
	for _, peer := range []string{"a", "b", "a", "a", "b"} {
		if _, err := b.Write([]byte("2026/01/02 15:04:05 [ERR] memberlist: Failed to send gossip to " + peer + ": network is unreachable\n")); err != nil {
			t.Fatal(err)
		}
	}
	if lines := strings.Count(out.String(), "\n"); lines != 2 {
		t.Errorf("logged %d lines, want one for each peer:\n%s", lines, out.String())
	}
}

func TestAnErrorThatWasDroppedInAFloodIsLoggedAfterIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out bytes.Buffer
		b := &logBridge{log: zerolog.New(&out), stats: &stats{}, rate: rate.NewLimiter(maxLogLines, maxLogLines)}
		write := func(line string) {
			if _, err := b.Write([]byte("2026/01/02 15:04:05 " + line + "\n")); err != nil {
				t.Fatal(err)
			}
		}
		for range maxLogLines {
			write("[DEBUG] memberlist: Stream connection")
		}
		write("[ERR] serf: lost")
		if got := out.String(); strings.Count(got, "Stream connection") != maxLogLines || strings.Contains(got, "lost") {
			t.Fatalf("in the flood: got\n%s", got)
		}
		time.Sleep(time.Second)
		write("[ERR] serf: lost")
		if !strings.Contains(out.String(), "lost") {
			t.Error("the error stays silent after the flood")
		}
	})
}
