package stream

import (
	"bufio"
	"bytes"
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"time"

	"github.com/hashicorp/memberlist"
)

// FirstByte is the first byte that the dialer sends. memberlist's streams begin with 0 to 13
// or 244 (memberlist net.go).
const FirstByte = 0xF1

const (
	version   = 1
	nonceSize = 16
	keyIDSize = 8

	maxExplanation = 1024 // bytes; a claim with all its merges takes about half of that
)

const (
	// Bits of the mode that the dialer asks for.
	modeEncrypted = 1
	modeTLS       = 2

	accepted            = 0
	unknownKey          = 1
	certificateMismatch = 2 // one side requires TLS and the other has no certificate
)

// ErrKey is returned if the two nodes have no gossip key in common.
var ErrKey = errors.New("the peer does not know our gossip key")

// KeyError is ErrKey together with the explanation of the peer. See Server.Explain.
type KeyError struct {
	KeyID, Nonce []byte // what the dialer has sent
	Explanation  []byte // is not authenticated
}

// Error implements error.
func (e *KeyError) Error() string { return ErrKey.Error() }

// Unwrap returns ErrKey.
func (e *KeyError) Unwrap() error { return ErrKey }

// errNoGossip is returned for a port that is not the gossip port of a node.
var errNoGossip = errors.New("this is not the gossip port (--bind) of a node")

// ErrUntrusted is returned if one of the two nodes rejects the mesh certificate of the other.
var ErrUntrusted = errors.New(
	"the mesh certificates of the two nodes are of different CAs, one has expired, or a clock is wrong",
)

// ErrCertificate is returned if only one of the two nodes has a mesh certificate.
var ErrCertificate = errors.New(
	"one of the two nodes has no mesh certificate: start every node with --mesh-ca, --mesh-cert and --mesh-key",
)

// Open makes a stream of a connection to another node, with TLS if secure is not nil. It
// closes c if that fails. keys is nil without encryption.
func Open(ctx context.Context, c net.Conn, keys *memberlist.Keyring, secure *tls.Config) (*Stream, error) {
	s := newStream(c)
	defer context.AfterFunc(ctx, func() { _ = c.Close() })()
	err := s.handshake(keys, secure != nil)
	if err == nil && secure != nil {
		err = s.startTLS(ctx, tls.Client(s.conn, secure))
	}
	if err != nil {
		_ = c.Close()
		return nil, err
	}
	return s, nil
}

// startTLS sends all further frames through TLS.
func (s *Stream) startTLS(ctx context.Context, c *tls.Conn) error {
	if s.in.Buffered() > 0 {
		return errors.New("data before the TLS handshake")
	}
	if err := c.HandshakeContext(ctx); err != nil {
		// A dialer that names no node checks all but the name: CA, dates and usage. It sends the same alert for each.
		unnamed := c.ConnectionState().ServerName == "" && strings.HasSuffix(err.Error(), "bad certificate")
		if _, unknown := errors.AsType[x509.UnknownAuthorityError](err); unknown || unnamed {
			return fmt.Errorf("%w: %w", ErrUntrusted, err)
		}
		return fmt.Errorf("TLS handshake: %w", err)
	}
	s.conn = c
	s.in = bufio.NewReader(c)
	return nil
}

// handshake is the dialer's part of the handshake.
func (s *Stream) handshake(keys *memberlist.Keyring, secure bool) error {
	_ = s.conn.SetDeadline(time.Now().Add(stallTimeout))
	hello := []byte{FirstByte, version, 0}
	if secure {
		hello[2] = modeTLS
	}
	var key, nonce []byte
	if keys != nil {
		key = keys.GetPrimaryKey()
		nonce = newNonce()
		hello[2] |= modeEncrypted
		hello = append(append(hello, KeyID(key)...), nonce...)
	}
	if _, err := s.conn.Write(hello); err != nil {
		return fmt.Errorf("send handshake: %w", err)
	}
	reply := make([]byte, 1+nonceSize)
	if _, err := io.ReadFull(s.in, reply[:1]); err != nil {
		return fmt.Errorf("no answer, maybe because %w: %w", errNoGossip, err)
	}
	switch reply[0] {
	case accepted:
	case unknownKey:
		return s.readRejection(key, nonce)
	case certificateMismatch:
		return ErrCertificate
	default:
		return errNoGossip
	}
	if _, err := io.ReadFull(s.in, reply[1:]); err != nil {
		return fmt.Errorf("read handshake: %w", err)
	}
	if keys != nil {
		s.encrypt = deriveKey(key, nonce, reply[1:], "meshgw stream 1 dialer")
		s.decrypt = deriveKey(key, nonce, reply[1:], "meshgw stream 1 listener")
	}
	return nil
}

// readRejection reads what follows the byte unknownKey. key is nil without encryption.
func (s *Stream) readRejection(key, nonce []byte) error {
	if key == nil {
		return ErrKey
	}
	explanation, err := io.ReadAll(io.LimitReader(s.in, maxExplanation))
	if err != nil || len(explanation) == 0 {
		return ErrKey
	}
	return &KeyError{KeyID: KeyID(key), Nonce: nonce, Explanation: explanation}
}

// rejection returns the reply to a dialer with an unknown key.
func (srv *Server) rejection(keyID, nonce []byte) []byte {
	if srv.Explain == nil {
		return []byte{unknownKey}
	}
	return append([]byte{unknownKey}, srv.Explain(keyID, nonce)...)
}

// accept is the listener's part of the handshake. The first byte of c has been read already.
func (srv *Server) accept(c net.Conn) (*Stream, error) {
	keys := srv.Keys()
	s := newStream(c)
	_ = c.SetDeadline(time.Now().Add(stallTimeout))
	head := make([]byte, 2)
	if _, err := io.ReadFull(s.in, head); err != nil {
		return nil, fmt.Errorf("read handshake: %w", err)
	}
	if head[0] != version {
		return nil, fmt.Errorf("unsupported stream version %d", head[0])
	}
	if head[1]&^(modeEncrypted|modeTLS) != 0 || (head[1]&modeEncrypted != 0) != (keys != nil) {
		_, _ = c.Write([]byte{unknownKey})
		return nil, ErrKey
	}
	secure := head[1]&modeTLS != 0
	cannotOfferTLS := secure && srv.TLS == nil
	lacksRequiredTLS := !secure && srv.TLSRequired
	if cannotOfferTLS || lacksRequiredTLS {
		_, _ = c.Write([]byte{certificateMismatch})
		return nil, ErrCertificate
	}
	mine := newNonce()
	if keys != nil {
		theirs := make([]byte, keyIDSize+nonceSize)
		if _, err := io.ReadFull(s.in, theirs); err != nil {
			return nil, fmt.Errorf("read handshake: %w", err)
		}
		key := findKey(keys, theirs[:keyIDSize])
		if key == nil {
			_, _ = c.Write(srv.rejection(theirs[:keyIDSize], theirs[keyIDSize:]))
			return nil, ErrKey
		}
		s.keyID = theirs[:keyIDSize]
		s.encrypt = deriveKey(key, theirs[keyIDSize:], mine, "meshgw stream 1 listener")
		s.decrypt = deriveKey(key, theirs[keyIDSize:], mine, "meshgw stream 1 dialer")
	}
	if _, err := c.Write(append([]byte{accepted}, mine...)); err != nil {
		return nil, fmt.Errorf("send handshake: %w", err)
	}
	if secure {
		return s, s.startTLS(context.Background(), tls.Server(c, srv.TLS())) // the deadline of c limits it
	}
	return s, nil
}

func newNonce() []byte {
	n := make([]byte, nonceSize)
	_, _ = rand.Read(n) // crypto/rand.Read never fails
	return n
}

// KeyID identifies a key without revealing it.
func KeyID(key []byte) []byte {
	sum := sha256.Sum256(append([]byte("meshgw key id "), key...))
	return sum[:keyIDSize]
}

func findKey(keys *memberlist.Keyring, id []byte) []byte {
	for _, key := range keys.GetKeys() {
		if bytes.Equal(KeyID(key), id) {
			return key
		}
	}
	return nil
}

func deriveKey(key, dialer, listener []byte, info string) *counterAEAD {
	salt := append(append([]byte(nil), dialer...), listener...)
	// None of the three fails with keys of 32 bytes.
	k, err := hkdf.Key(sha256.New, key, salt, info, 32)
	if err != nil {
		panic(err)
	}
	block, err := aes.NewCipher(k)
	if err != nil {
		panic(err)
	}
	aead, err := cipher.NewGCM(block)
	if err != nil {
		panic(err)
	}
	return &counterAEAD{AEAD: aead}
}
