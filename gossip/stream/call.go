package stream

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"sync/atomic"

	"github.com/hashicorp/memberlist"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/meshgw/meshgw/internal/state/protofields"
)

// The protobuf fields of a request and of its answer.
const (
	fieldService = 1
	fieldPayload = 2
	fieldError   = 3
	fieldMesh    = 4
	fieldGzip    = 5 // in a request, the caller accepts gzip; in an answer, the payload is compressed
)

// A Guard keeps the calls and answers of other meshes out.
type Guard interface {
	// Claim returns what each call and each answer says about the mesh of this node. It may be empty.
	Claim() []byte
	// Admit returns an error if a call or an answer with the peer's claim must be refused.
	Admit(service string, claim []byte) error
}

func appendClaim(b []byte, g Guard) []byte {
	if g == nil {
		return b
	}
	if claim := g.Claim(); len(claim) > 0 {
		return protowire.AppendBytes(protowire.AppendTag(b, fieldMesh, protowire.BytesType), claim)
	}
	return b
}

func appendGzip(b []byte) []byte {
	return protowire.AppendVarint(protowire.AppendTag(b, fieldGzip, protowire.VarintType), 1)
}

// Call sends one request to the peer and returns its answer. If the service failed, the
// error has its text.
func (s *Stream) Call(service string, request []byte) ([]byte, error) {
	msg := protowire.AppendString(protowire.AppendTag(nil, fieldService, protowire.BytesType), service)
	if s.AcceptsGzip {
		msg = appendGzip(msg)
	}
	if err := s.write(payloadHead(appendClaim(msg, s.Guard), request), request); err != nil {
		return nil, fmt.Errorf("call %s: %w", service, err)
	}
	reply, err := s.read()
	if err != nil {
		return nil, fmt.Errorf("read answer of %s: %w", service, err)
	}
	var answer, failure, claim []byte
	isCompressed := false
	fields := protofields.Message{
		fieldPayload: &answer, fieldError: &failure, fieldMesh: &claim, fieldGzip: &isCompressed,
	}
	if err := fields.Read(reply, 0); err != nil {
		return nil, fmt.Errorf("read answer of %s: %w", service, err)
	}
	if failure != nil {
		return nil, fmt.Errorf("%s failed: %s", service, failure)
	}
	if s.Guard != nil {
		if err := s.Guard.Admit(service, claim); err != nil {
			return nil, fmt.Errorf("call %s: %w", service, err)
		}
	}
	if isCompressed {
		if answer, err = decompress(answer, s.Limit); err != nil {
			return nil, fmt.Errorf("decompress answer of %s: %w", service, err)
		}
	}
	return answer, nil
}

// A Server answers the calls of other nodes.
type Server struct {
	Keys        func() *memberlist.Keyring // the gossip keys; it returns nil without encryption
	TLS         func() *tls.Config         // nil = this node has no certificate
	TLSRequired bool                       // callers without a certificate are rejected

	// Explain returns up to 1 KiB for a dialer whose key is not among Keys, which gets it in a KeyError. The dialer is
	// not authenticated. Explain may be nil.
	Explain func(keyID, nonce []byte) []byte
	// Guard checks each call before it is answered. It may be nil.
	Guard Guard
	// Answer answers one call. Its error is sent to the caller as text.
	Answer func(s *Stream, service string, request []byte) ([]byte, error)
	// Rejected is called when a connection or a call was rejected.
	Rejected func(reason Reason, from net.Addr, err error)

	unanswered atomic.Int64 // bytes of received messages of all streams that are not answered yet
}

// Reason is why a Server rejected something.
type Reason string

// The reasons.
const (
	Greeting Reason = "greeting" // the handshake failed
	Request  Reason = "request"  // the call was malformed, not allowed, or failed
	TooBig   Reason = "too_big"
	Broken   Reason = "broken" // the connection ended in the middle of a message
)

// maxUnanswered limits the messages that are received and not answered yet, in bytes. It has
// room for two of the longest.
const maxUnanswered = 2 * maxMessage

var errBusy = errors.New("too many bytes of unfinished messages")

// Serve answers the calls on an incoming connection until the caller closes it. FirstByte
// has been read already. It does not close c.
func (srv *Server) Serve(c net.Conn) {
	s, err := srv.accept(c)
	if err != nil {
		srv.Rejected(Greeting, c.RemoteAddr(), err)
		return
	}
	s.addPending = func(n int) (tooMuch bool) { return srv.unanswered.Add(int64(n)) > maxUnanswered }
	for {
		msg, err := s.read()
		if err == nil && s.keyID != nil && findKey(srv.Keys(), s.keyID) == nil {
			err = ErrKey // an open stream must not outlast the removal of its key
		}
		if err == nil {
			err = s.write(srv.answer(s, msg))
		}
		srv.unanswered.Add(int64(-s.pending))
		s.pending = 0
		switch {
		case err == nil:
			continue
		case errors.Is(err, errBusy):
			srv.Rejected(TooBig, c.RemoteAddr(), err)
		case !errors.Is(err, io.EOF):
			srv.Rejected(Broken, c.RemoteAddr(), err)
		}
		return
	}
}

// payloadHead appends the protobuf tag and length that precede a payload.
func payloadHead(b, payload []byte) []byte {
	return protowire.AppendVarint(protowire.AppendTag(b, fieldPayload, protowire.BytesType), uint64(len(payload)))
}

// answer answers one call. It returns the encoded answer in two parts, so that a large
// payload is not copied.
func (srv *Server) answer(s *Stream, msg []byte) (head, payload []byte) {
	var service, request, claim, answer []byte
	acceptsGzip := false
	err := protofields.Message{
		fieldService: &service, fieldPayload: &request, fieldMesh: &claim, fieldGzip: &acceptsGzip,
	}.Read(msg, 0)
	if err == nil && srv.Guard != nil {
		err = srv.Guard.Admit(string(service), claim)
	}
	if err == nil {
		answer, err = srv.Answer(s, string(service), request)
	}
	if err != nil {
		srv.Rejected(Request, s.RemoteAddr(), err)
		return protowire.AppendString(protowire.AppendTag(nil, fieldError, protowire.BytesType), err.Error()), nil
	}
	head = appendClaim(nil, srv.Guard)
	if acceptsGzip && len(answer) >= compressFrom {
		head = appendGzip(head)
		answer = compress(answer)
	}
	return payloadHead(head, answer), answer
}
