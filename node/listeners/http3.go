package listeners

import (
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"net"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/internal/state/datadir"
	"github.com/meshgw/meshgw/node/local"
	"github.com/meshgw/meshgw/routetable"
)

const (
	resetKeyFile = "http3-reset.json"
	// portAttempts is how many ports are tried to find one that is free for both TCP and UDP.
	portAttempts = 10
)

var errNoUDP = errors.New("the environment of this node has no UDP")

// listenHTTP3 opens the UDP port that has the address of an HTTPS listener.
func listenHTTP3(self *local.Node, secure *dataplane.Listener) (*dataplane.HTTP3Listener, error) {
	if self.IsSimulated {
		return nil, errNoUDP
	}
	addr := secure.Addr().String()
	socket, err := net.ListenPacket("udp", addr)
	if err != nil {
		return nil, err
	}
	self.Log.Info().Str("listener", secure.Name).Str("address", addr).Msg("UDP port opened for HTTP/3")
	if len(self.Live.Load().ProxyProtocol) > 0 {
		self.Log.Warn().
			Str("listener", secure.Name).
			Msg("HTTP/3 has no PROXY header, so it is refused from the networks of --proxy-protocol")
	}
	return &dataplane.HTTP3Listener{
		Name:     secure.Name,
		Socket:   socket,
		TLS:      secure.TLS,
		ResetKey: resetKey(self, addr),
	}, nil
}

// resetKey returns the key for the stateless resets of a socket. Each socket of each node has its own key, because a
// socket would otherwise reveal the tokens that end the connections of another socket (RFC 9000, section 21.11).
func resetKey(self *local.Node, addr string) [32]byte {
	secret, err := datadir.ReadJSON[string](self.Dir, resetKeyFile)
	if secret == "" {
		secret = rand.Text()
		err = self.Dir.WriteJSON(resetKeyFile, secret)
	}
	if err != nil {
		self.Log.Warn().
			Err(err).
			Msg("could not save the reset key of HTTP/3; after a crash, clients will wait for a timeout")
	}
	return sha256.Sum256(fmt.Appendf(nil, "%q %q %q", secret, self.Config.Node.Name, addr))
}

// withPortForBoth replaces port 0 in addr with a port that is free for both TCP and UDP.
func withPortForBoth(addr string) string {
	if _, port, _ := net.SplitHostPort(addr); port != "0" {
		return addr
	}
	for range portAttempts {
		ln, err := net.Listen("tcp", addr)
		if err != nil {
			break // the caller gets the same error
		}
		free := ln.Addr().String()
		socket, err := net.ListenPacket("udp", free)
		_ = ln.Close()
		if err == nil {
			_ = socket.Close()
			return free
		}
	}
	return addr
}

// syncHTTP3 opens or closes the UDP port of an open listener. If the port cannot be opened, the listener still serves
// TCP, and the next call tries again. The caller holds l.mu.
func (l *FromTable) syncHTTP3(open *tableListener, wanted *routetable.ListenerHTTP3) {
	if wanted == nil || open.spec.TLS == nil || open.spec.IsTCP() {
		// The UDP port may still be open from the listener's previous settings.
		l.closeHTTP3(open)
		return
	}
	if open.http3 == nil {
		open.http3 = l.plane.ReopenHTTP3(open.served, wanted.Port)
	}
	if open.http3 == nil {
		var err error
		if open.http3, err = listenHTTP3(l.self, open.served); err != nil {
			if open.http3Failure != err.Error() {
				open.http3Failure = err.Error()
				l.self.Log.Error().
					Err(err).
					Str("listener", open.spec.Name).
					Msg("could not open the UDP port for HTTP/3, will try again")
			}
			return
		}
	}
	open.http3Failure = ""
	l.plane.AddHTTP3(open.http3, wanted.Port)
}

func (l *FromTable) closeHTTP3(open *tableListener) {
	if open.http3 != nil {
		l.plane.RemoveHTTP3(open.http3)
	}
	open.http3 = nil
	open.http3Failure = ""
}
