package ads

import (
	"context"
	"crypto/rand"
	"net"
	"net/netip"
	"strings"
	"time"
	"unicode"

	"google.golang.org/grpc/peer"

	"github.com/meshgw/meshgw/api"
)

// maxID is how many bytes of an Envoy's ID a node accepts.
const maxID = 128

// stream is what the node is told about one Envoy. Server.mu guards it.
type stream struct {
	report api.EnvoyStream
	opened time.Time
	has    *Snapshot // the snapshot that Envoy has acknowledged completely, or nil while an update is under way
}

// Streams returns the streams for a report to the node. It includes ended streams until they are passed to Forget.
func (s *Server) Streams() []api.EnvoyStream {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := make([]api.EnvoyStream, 0, len(s.known))
	for _, st := range s.known {
		st.report.OpenMillis = time.Since(st.opened).Milliseconds()
		all = append(all, st.report)
	}
	return all
}

// Forget forgets the streams that a report has shown as ended.
func (s *Server) Forget(reported []api.EnvoyStream) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range reported {
		if r.Ended {
			delete(s.known, r.Stream)
		}
	}
}

func (s *Server) open(ctx context.Context, id string) *stream {
	id = strings.Map(func(c rune) rune {
		if unicode.IsPrint(c) {
			return c
		}
		return '?'
	}, id)
	id = strings.ToValidUTF8(id[:min(len(id), maxID)], "")
	st := &stream{
		report: api.EnvoyStream{Stream: rand.Text(), ID: id, Address: clientAddress(ctx).String()},
		opened: time.Now(),
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.known[st.report.Stream] = st
	return st
}

// note records how far an Envoy is with a snapshot.
func (s *Server) note(st *stream, envoy *session, snapshot *Snapshot) {
	s.mu.Lock()
	defer s.mu.Unlock()
	st.report.Rejected = envoy.lacksUpdate()
	st.has = nil
	if envoy.isAnswered() && !st.report.Rejected {
		st.has = snapshot
	}
	s.advance(st)
}

// advance gives a stream the newest mark if its Envoy has the newest snapshot. The caller holds s.mu.
func (s *Server) advance(st *stream) {
	if st.has == s.newest && s.mark != "" {
		st.report.Mark = s.mark
	}
}

func (s *Server) end(st *stream, isClosedByEnvoy bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	st.has = nil
	st.report.Ended = true
	st.report.Closed = isClosedByEnvoy
}

func clientAddress(ctx context.Context) netip.Addr {
	if p, ok := peer.FromContext(ctx); ok {
		if client, isTCP := p.Addr.(*net.TCPAddr); isTCP {
			return client.AddrPort().Addr().Unmap().WithZone("")
		}
	}
	return netip.IPv4Unspecified()
}
