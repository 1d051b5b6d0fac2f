package listeners

import (
	"crypto/tls"
	"time"

	"github.com/meshgw/meshgw/internal/state/rotating"
)

// TicketLifetime is for how long a client can resume a TLS session, at least. Whoever gets a ticket key can decrypt
// the recorded TLS 1.2 sessions of that key, so the keys are dropped early and are never written to disk.
const TicketLifetime = 24 * time.Hour

// shareTickets lets a client resume its TLS session at the listener of the same name on any node. The sessions of
// a listener are valid only for the server name that they began with. crypto/tls and VerifyConnection check the
// client certificate of a resumed session again.
func shareTickets(config *tls.Config, keys *rotating.Keys, listener string) {
	purpose := func(c tls.ConnectionState) string { return listener + "\x00" + c.ServerName }
	config.WrapSession = func(c tls.ConnectionState, session *tls.SessionState) ([]byte, error) {
		data, err := session.Bytes()
		if err != nil {
			return nil, err
		}
		return keys.Seal(purpose(c), data), nil
	}
	config.UnwrapSession = func(ticket []byte, c tls.ConnectionState) (*tls.SessionState, error) {
		// Without a session the client gets a full handshake, whereas an error would end the connection.
		if data, err := keys.Open(purpose(c), ticket); err == nil {
			if session, err := tls.ParseSessionState(data); err == nil {
				return session, nil
			}
		}
		return nil, nil
	}
}
