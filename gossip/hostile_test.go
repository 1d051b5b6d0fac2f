package gossip

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/hashicorp/memberlist"
	"github.com/hashicorp/serf/serf"
	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/gossip/wire"
)

func aloneMesh(t *testing.T) *Mesh {
	t.Helper()
	m, err := New(Config{Name: "a", Bind: "127.0.0.1:0"}, zerolog.Nop())
	if err == nil {
		err = m.Register(Handlers{Datagrams: map[string]func([]byte){"d": func([]byte) { t.Error("a datagram was delivered") }}})
	}
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func TestMembersWithInvalidNamesAreRejected(t *testing.T) {
	m := aloneMesh(t)
	g := &aliveGuard{members: m.members}
	for name, want := range map[string]bool{
		"eu-1": true, strings.Repeat("n", maxName): true,
		"": false, "\xff\xfe": false, strings.Repeat("n", maxName+1): false,
	} {
		if err := g.NotifyAlive(&memberlist.Node{Name: name}); (err == nil) != want {
			t.Errorf("%.20q: %v", name, err)
		}
	}
	full := &memberList{byName: map[string]Member{"known": {}}, members: make([]Member, maxMembers)}
	m.members.list.Store(full)
	if g.NotifyAlive(&memberlist.Node{Name: "known"}) != nil || g.NotifyAlive(&memberlist.Node{Name: "new"}) == nil {
		t.Error("a full mesh must accept known members and no others")
	}
	for region, want := range map[string]string{"eu": "eu", "\xff": "", strings.Repeat("r", 1000): ""} {
		if got := regionOf(serf.Member{Tags: map[string]string{tagRegion: region}}); got != want {
			t.Errorf("region %.20q is taken for %q", region, got)
		}
	}
	if r := m.Stats().Refused; r[Refusal{"member", "name"}] != 3 || r[Refusal{"member", "too_many"}] != 1 {
		t.Errorf("counted %v", r)
	}
}

func TestInvalidMessagesAreCounted(t *testing.T) {
	m := aloneMesh(t)
	hashes := make([]wire.StateHash, 100)
	for i := range hashes {
		hashes[i] = wire.StateHash{State: fmt.Sprint(i)}
	}
	for what, tt := range map[string]struct {
		frame  []byte
		reason string
	}{
		"hashes without end":      {wire.Message{Sender: "192.0.2.1:7946", Hashes: hashes}.Encode()[1:], "malformed"},
		"a holder that is a name": {wire.Message{Sender: "evil.example.com:80", Hashes: hashes[:1]}.Encode()[1:], "malformed"},
		"noise":                   {[]byte("\x01\xff\xff\xff"), "malformed"},
		"more than a packet":      {wire.Message{State: "s", Data: bytes.Repeat([]byte("x"), wire.MaxMessageSize)}.Encode()[1:], "too_big"},
		"a long datagram":         {wire.Message{Service: "d", Data: bytes.Repeat([]byte("x"), MaxDatagram+1)}.Encode()[1:], "too_big"},
		"a state that is none":    {wire.Message{State: "s", Data: []byte("x")}.Encode()[1:], "unknown_state"},
		"a service that is none":  {wire.Message{Service: "s", Data: []byte("x")}.Encode()[1:], "unknown_service"},
	} {
		before := m.Stats().Refused[Refusal{"frame", tt.reason}]
		m.handleMessage(tt.frame)
		if after := m.Stats().Refused[Refusal{"frame", tt.reason}]; after != before+1 {
			t.Errorf("%s: %d rejected as %s, want %d", what, after, tt.reason, before+1)
		}
	}
}
