package formats_test

import (
	"bytes"
	"errors"
	"io"
	"net"
	"reflect"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/gossip/retiredkeys"
	"github.com/meshgw/meshgw/gossip/stream"
	"github.com/meshgw/meshgw/gossip/wire"
	"github.com/meshgw/meshgw/internal/state/datadir"
	"github.com/meshgw/meshgw/internal/state/meshrecord"
)

// readsBack checks that a codec reads the value that it wrote before.
func readsBack[T any](t *testing.T, want T, decode func([]byte) (T, error), data []byte) {
	t.Helper()
	if got, err := decode(data); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("the codec read %+v and %v, want %+v", got, err, want)
	}
}

func (s *schema) packets(t *testing.T) {
	changes := wire.Message{Forward: true, State: "bans", Data: []byte("x"), Sender: "10.0.0.1:7946", Hashes: []wire.StateHash{{State: "routes", Sum: 7, Extended: 8}}}
	datagram := wire.Message{Service: "limits", Data: []byte("y"), Mesh: []byte("m")}
	for text, m := range map[string]wire.Message{
		`forward: true state: "bans" data: "x" sender: "10.0.0.1:7946" hashes {state: "routes" sum: 7 extended: 8}`: changes,
		`service: "limits" data: "y" mesh: "m"`: datagram,
	} {
		body, ok := bytes.CutPrefix(m.Encode(), []byte{0xF0, 1})
		if !ok {
			t.Errorf("a packet begins with %x", body[:2])
		}
		readsBack(t, m, wire.DecodeMessage, append([]byte{1}, s.expect(t, "Packet", body, text)...))
	}
	_, trailer := wire.SplitTrailer(wire.AppendTrailer([]byte("serf"), changes))
	s.expect(t, "Packet", trailer, `sender: "10.0.0.1:7946" hashes {state: "routes" sum: 7 extended: 8}`)
}

func (s *schema) syncs(t *testing.T) {
	m := wire.Sync{State: "bans", Digest: []byte("a"), Delta: []byte("b")}
	readsBack(t, m, wire.DecodeSync, s.expect(t, "Sync", m.Encode(), `state: "bans" digest: "a" delta: "b"`))
}

func (s *schema) identities(t *testing.T) {
	request, answer := filled[wire.IdentityRequest](), filled[wire.IdentityAnswer]()
	readsBack(t, request, wire.DecodeIdentityRequest, s.expect(t, "IdentityRequest", request.Encode(),
		`name: "Name" id: "ID" run_id: "RunID" searches_from: "SearchesFrom" advertised: "Advertised" mesh: "Mesh"`))
	readsBack(t, answer, wire.DecodeIdentityAnswer, s.expect(t, "IdentityAnswer", answer.Encode(),
		`name: "Name" id: "ID" run_id: "RunID" alive_at: "AliveAt" called_from: "CalledFrom" reached: "Reached" `+
			`mesh: "Mesh" status: "Status" seeds: "Seeds"`))
}

// recordedConn keeps what was written to and read from a connection.
type recordedConn struct {
	net.Conn
	written, read bytes.Buffer
}

func (c *recordedConn) Write(b []byte) (int, error) {
	return io.MultiWriter(&c.written, c.Conn).Write(b)
}

func (c *recordedConn) Read(b []byte) (int, error) { return io.TeeReader(c.Conn, &c.read).Read(b) }

// openGuard claims the mesh "m", and admits every mesh.
type openGuard struct{}

func (openGuard) Claim() []byte              { return []byte("m") }
func (openGuard) Admit(string, []byte) error { return nil }

func (s *schema) calls(t *testing.T) {
	server := stream.Server{
		Keys: func() *memberlist.Keyring { return nil },
		Answer: func(_ *stream.Stream, service string, _ []byte) ([]byte, error) {
			if service != "ping" {
				return nil, errors.New("unknown service")
			}
			return []byte("pong"), nil
		},
		Guard:    openGuard{},
		Rejected: func(stream.Reason, net.Addr, error) {},
	}
	near, far := net.Pipe()
	done := make(chan struct{})
	go func() {
		defer close(done)
		if _, err := far.Read(make([]byte, 1)); err == nil { // the byte that marks a stream
			server.Serve(far)
		}
	}()
	defer func() { near.Close(); <-done }()
	conn := &recordedConn{Conn: near}
	client, err := stream.Open(t.Context(), conn, nil, nil)
	must(t, err)

	client.Guard = openGuard{}

	const frameHead = 4
	for service, answer := range map[string]string{"ping": `answer: "pong" mesh: "m"`, "other": `error: "unknown service"`} {
		conn.written.Reset()
		conn.read.Reset()
		if _, err := client.Call(service, []byte("hello")); (err == nil) != (service == "ping") {
			t.Fatalf("the call of %s ended with %v", service, err)
		}
		s.expect(t, "Call", conn.written.Bytes()[frameHead:], `service: "`+service+`" request: "hello" mesh: "m"`)
		s.expect(t, "Answer", conn.read.Bytes()[frameHead:], answer)
	}
}

func (s *schema) keyRejections(t *testing.T) {
	dir, err := datadir.Open(t.TempDir(), zerolog.Nop())
	must(t, err)
	defer dir.Close()
	record, err := meshrecord.Open(dir, true, zerolog.Nop())
	must(t, err)
	record.Establish(7)
	now := func() time.Time { return time.UnixMilli(1000) }
	list := retiredkeys.New(retiredkeys.Config{Now: now, Record: record, Push: func(string) {}})
	list.SetPrimary([]byte("new key"))
	list.Retire([]byte("old key"))
	m := s.decode(t, "KeyRejection", list.Explain(stream.KeyID([]byte("old key")), []byte("nonce")))
	if at(m, "retired_at").Uint() != 1000 || !bytes.Equal(at(m, "mesh").Bytes(), record.Claim()) {
		t.Errorf("got %v", m)
	}
}
