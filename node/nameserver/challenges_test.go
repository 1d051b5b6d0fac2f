package nameserver

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/meshgw/meshgw/node/members/calls"
)

func challengeValue(n int) string {
	return base64.RawURLEncoding.EncodeToString(fmt.Appendf(nil, "%032d", n))
}

// nameServers are the live name servers of a test. A nil entry is a name server that does not respond.
type nameServers struct {
	mu       sync.Mutex
	live     []*Challenges
	messages [][]byte
}

func (n *nameServers) set(live ...*Challenges) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.live = live
}

func (n *nameServers) send(_ context.Context, message []byte) (results []calls.Result) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.messages = append(n.messages, message)
	for i, server := range n.live {
		result := calls.Result{Node: fmt.Sprint("ns", i+1), Err: errors.New("timeout")}
		if server != nil {
			result.Err = server.Receive(message, time.Now())
		}
		results = append(results, result)
	}
	return results
}

func expectValues(t *testing.T, server *Challenges, want ...string) {
	t.Helper()
	if got := server.Values(); !slices.Equal(got, want) {
		t.Errorf("got the values %q, want %q", got, want)
	}
}

func TestAddWaitsUntilEveryLiveNameServerHasTheValue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		first := new(Challenges)
		servers := &nameServers{live: []*Challenges{first, nil}}
		p := NewPublisher("a", 1, servers.send)
		if err := p.Add(t.Context(), challengeValue(1)); err == nil || !strings.Contains(err.Error(), "name server ns2") {
			t.Errorf("got %v, want an error about ns2", err)
		}
		time.AfterFunc(40*time.Second, func() { servers.set(first) }) // gossip marks ns2 as failed
		if err := p.Add(t.Context(), challengeValue(2)); err != nil {
			t.Error(err)
		}
		servers.set()
		if err := p.Add(t.Context(), challengeValue(3)); err == nil || !strings.Contains(err.Error(), "no live node") {
			t.Errorf("got %v, want an error about the missing name servers", err)
		}
	})
}

func TestANameServerThatRestartsDuringAnOrderGetsTheValue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		servers := &nameServers{live: []*Challenges{new(Challenges)}}
		p := NewPublisher("a", 1, servers.send)
		go p.Run(t.Context())
		if err := p.Add(t.Context(), challengeValue(1)); err != nil {
			t.Fatal(err)
		}
		restarted := new(Challenges)
		servers.set(restarted)
		time.Sleep(2 * repeatInterval)
		expectValues(t, restarted, challengeValue(1))
	})
}

func TestValuesLastUntilTheyAreRemovedOrExpire(t *testing.T) {
	server := new(Challenges)
	servers := &nameServers{live: []*Challenges{server}}
	a, b := NewPublisher("a", 1, servers.send), NewPublisher("b", 1, servers.send)
	if err := errors.Join(a.Add(t.Context(), challengeValue(1)), b.Add(t.Context(), challengeValue(2))); err != nil {
		t.Fatal(err)
	}
	expectValues(t, server, challengeValue(1), challengeValue(2))
	a.Remove(t.Context(), challengeValue(1))
	servers.send(t.Context(), servers.messages[0]) // arrives late
	server.Expire(time.Now().Add(9 * time.Minute))
	expectValues(t, server, challengeValue(2))
	server.Expire(time.Now().Add(10 * time.Minute))
	expectValues(t, server)
}

func TestInvalidAndTooManyValuesAreRejected(t *testing.T) {
	tooMany := strings.Repeat(`"`+challengeValue(1)+`",`, maxChallenges) + `"` + challengeValue(2) + `"`
	for _, message := range []string{"{", `{"values": ["text"]}`, `{"values": [` + tooMany + `]}`} {
		server := new(Challenges)
		if err := server.Receive([]byte(message), time.Now()); err == nil {
			t.Errorf("%.40s is accepted", message)
		}
		expectValues(t, server)
	}
}
