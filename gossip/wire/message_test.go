package wire

import (
	"bytes"
	"reflect"
	"testing"

	"pgregory.net/rapid"

	_ "github.com/meshgw/meshgw/test/fixedseed"
)

func TestMessagesDecodeAsEncoded(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		f := Message{Forward: rapid.Bool().Draw(t, "eager")}
		switch rapid.IntRange(0, 2).Draw(t, "what") {
		case 0:
			f.Service = rapid.StringN(1, 10, 20).Draw(t, "service")
			f.Data = rapid.SliceOfN(rapid.Byte(), 1, 50).Draw(t, "datagram")
		case 1:
			f.State = rapid.StringN(1, 10, 20).Draw(t, "state")
			f.Data = rapid.SliceOfN(rapid.Byte(), 1, 50).Draw(t, "data")
		default:
			f.Sender = "10.0.0.1:7946"
			for range rapid.IntRange(1, 4).Draw(t, "hashes") {
				f.Hashes = append(f.Hashes, StateHash{rapid.StringN(1, 10, 20).Draw(t, "of"), rapid.Uint64().Draw(t, "sum"), rapid.Uint64().Draw(t, "extended")})
			}
		}
		b := f.Encode()
		if b[0] != MessageType {
			t.Fatalf("first byte %x", b[0])
		}
		got, err := DecodeMessage(b[1:])
		if err != nil || !reflect.DeepEqual(got, f) {
			t.Fatalf("got %+v, %v; want %+v", got, err, f)
		}
	})
}

// A change of these bytes is a change of the protocol.
func TestMessageEncoding(t *testing.T) {
	got := Message{Forward: true, State: "routes", Data: []byte{1, 2}, Sender: "h:1", Hashes: []StateHash{{State: "routes", Sum: 5}}}.Encode()
	want := []byte("\xf0\x01\x08\x01\x12\x06routes\x1a\x02\x01\x02\x22\x03h:1\x2a\x11\x0a\x06routes\x11\x05\x00\x00\x00\x00\x00\x00\x00")
	if !bytes.Equal(got, want) {
		t.Errorf("got  %q\nwant %q", got, want)
	}
	got = Message{Service: "limits", Data: []byte{1, 2}}.Encode()
	want = []byte("\xf0\x01\x32\x06limits\x1a\x02\x01\x02")
	if !bytes.Equal(got, want) {
		t.Errorf("datagram: got  %q\nwant %q", got, want)
	}
}

func TestTheTrailerFollowsSerfsState(t *testing.T) {
	serfPart := []byte("serf's own")
	f := Message{Sender: "10.0.0.1:7946", Hashes: []StateHash{{State: "routes", Sum: 1}, {State: "nodes", Sum: 2}}}
	blob := AppendTrailer(serfPart, f)
	first, second := SplitTrailer(blob)
	if !bytes.Equal(first, serfPart) {
		t.Errorf("Serf's part: %q", first)
	}
	if got, err := DecodeMessage(append([]byte{Version}, second...)); err != nil || !reflect.DeepEqual(got, f) {
		t.Errorf("ours: %+v, %v", got, err)
	}
	if first, second := SplitTrailer(serfPart); !bytes.Equal(first, serfPart) || second != nil {
		t.Errorf("a stock agent's: %q, %q", first, second)
	}
}

func FuzzDecodeMessage(f *testing.F) {
	f.Add(Message{Forward: true, State: "routes", Data: []byte{1}}.Encode()[1:])
	f.Add(Message{Service: "limits", Data: []byte{1}}.Encode()[1:])
	f.Add(Message{Sender: "10.0.0.1:7946", Hashes: []StateHash{{State: "routes", Sum: 1}}}.Encode()[1:])
	f.Fuzz(func(t *testing.T, b []byte) {
		got, err := DecodeMessage(b)
		if err != nil {
			return
		}
		again, err := DecodeMessage(got.Encode()[1:])
		if got.Data == nil || got.Service != "" {
			got.State = "" // says nothing without data, or beside a service
		}
		if got.Data == nil {
			got.Service = ""
		}
		if got.Sender == "" {
			got.Hashes = nil
		}
		if err != nil || !reflect.DeepEqual(again, got) {
			t.Errorf("got %+v, %v; want %+v", again, err, got)
		}
	})
}

func FuzzTrailer(f *testing.F) {
	f.Add(AppendTrailer([]byte("x"), Message{Sender: "h", Hashes: []StateHash{{State: "routes", Sum: 1}}}))
	f.Fuzz(func(t *testing.T, blob []byte) {
		first, second := SplitTrailer(blob)
		if (second == nil && !bytes.Equal(first, blob)) || len(first)+len(second) > len(blob) {
			t.Errorf("%q, %q of %q", first, second, blob)
		}
	})
}

// A change of these bytes is a change of the protocol.
func TestIdentityEncoding(t *testing.T) {
	who := Identity{Name: "n", ID: "i", RunID: "r"}
	for want, got := range map[string][]byte{
		"\x0a\x01n\x12\x01i\x1a\x01r\x22\x01s\x2a\x01a":            IdentityRequest{Identity: who, SearchesFrom: "s", Advertised: "a"}.Encode(),
		"\x0a\x01n\x12\x01i\x1a\x01r\x22\x01s\x2a\x01a\x32\x03yes": IdentityAnswer{Identity: who, AliveAt: "s", CalledFrom: "a", Reached: ReachedYes}.Encode(),
	} {
		if string(got) != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func FuzzSyncAndIdentity(f *testing.F) {
	f.Add(Sync{State: "routes", Digest: []byte{1}, Delta: []byte{2}}.Encode())
	f.Add(IdentityAnswer{Identity: Identity{Name: "n", ID: "i", RunID: "x"}, AliveAt: "h"}.Encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		if s, err := DecodeSync(b); err == nil {
			if again, err := DecodeSync(s.Encode()); err != nil || !reflect.DeepEqual(again, s) {
				t.Errorf("got %+v, want %+v", again, s)
			}
		}
		if w, err := DecodeIdentityAnswer(b); err == nil {
			if again, err := DecodeIdentityAnswer(w.Encode()); err != nil || again != w {
				t.Errorf("got %+v, want %+v", again, w)
			}
		}
	})
}
