package gossip_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/meshgw/meshgw/gossip"
)

// A machine that is replaced gets another address. The mesh lets it in once the old one
// has been given up, but tells it at once what it needs.
func TestAStateIsFetchedBeforeItsNodeIsAMember(t *testing.T) {
	bubble(t, func(l *lab) {
		nodes := l.mesh(2)
		nodes[0].state.Put("k", 1, []byte("v"))
		nodes[1].host.Kill()
		late := l.start("n2", "10.0.0.9", func(c *gossip.Config) {
			c.Seeds = []string{"10.0.0.1:7946", "10.0.0.3:7946", "10.0.0.9:7946"}
		})
		got := late.Fetch(l.t.Context(), "words", 0)
		if len(got) != 3 || got[0].Err != nil || got[0].Name != "n1" || !got[1].Silent || !got[2].Self {
			l.t.Errorf("got %+v, want n1, no answer and itself", got)
		}
		if !late.has("k", "v") {
			l.t.Error("it has not got what n1 holds")
		}
	})
}

func TestNothingIsFetchedWithoutTheKey(t *testing.T) {
	bubble(t, func(l *lab) {
		l.mesh(1)[0].state.Put("k", 1, []byte("v"))
		other := filepath.Join(l.t.TempDir(), "keyring")
		if err := os.WriteFile(other, []byte(`["MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWU="]`), 0o600); err != nil {
			l.t.Fatal(err)
		}
		outsider := l.start("outsider", "10.0.0.9", func(c *gossip.Config) { c.KeyringFile = other })
		time.Sleep(time.Second)
		if got := outsider.Fetch(l.t.Context(), "words", 0); len(got) != 1 || !errors.Is(got[0].Err, gossip.ErrKey) || got[0].Silent {
			l.t.Errorf("got %+v, want %v", got, gossip.ErrKey)
		}
		if outsider.has("k", "v") {
			l.t.Error("a node without the key has the state")
		}
	})
}

func TestAnUnknownStateIsReportedWithTheTextOfReleasedNodes(t *testing.T) {
	if got, want := gossip.ErrUnknownState.Error(), "unknown state"; got != want {
		t.Errorf("got %q, want %q, which other releases send and expect", got, want)
	}
}
