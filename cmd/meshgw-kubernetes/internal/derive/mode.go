package derive

import gateway "sigs.k8s.io/gateway-api/apis/v1"

// mode says what a listener does with a connection. It is the listener's protocol, except that TLS has two modes.
type mode string

const (
	modeHTTP        = mode(gateway.HTTPProtocolType)
	modeHTTPS       = mode(gateway.HTTPSProtocolType)
	modeTCP         = mode(gateway.TCPProtocolType)
	modeTerminate   = mode("TLS in mode Terminate")
	modePassthrough = mode("TLS in mode Passthrough")
)

func (l *listener) mode() mode {
	switch {
	case l.Protocol != gateway.TLSProtocolType:
		return mode(l.Protocol)
	case l.TLS != nil && valueOr(l.TLS.Mode, gateway.TLSModeTerminate) == gateway.TLSModePassthrough:
		return modePassthrough
	}
	return modeTerminate
}

// routeKinds returns the kinds of routes that can attach, or nil if the mode is not supported.
func (m mode) routeKinds() []string {
	switch m {
	case modeHTTP, modeHTTPS:
		return []string{"HTTPRoute", "GRPCRoute"}
	case modeTCP:
		return []string{"TCPRoute"}
	case modeTerminate, modePassthrough:
		return []string{"TLSRoute"}
	}
	return nil
}

func (m mode) isHTTP() bool { return m == modeHTTP || m == modeHTTPS }

// endsTLS reports whether the listener needs certificates.
func (m mode) endsTLS() bool { return m == modeHTTPS || m == modeTerminate }

// join returns the mode of a port that gets another listener, and whether the listeners can share the port. Only
// passthrough can share a port with another mode, because the server name chooses it before TLS ends.
func (m mode) join(other mode) (joined mode, ok bool) {
	if m == modePassthrough && other.endsTLS() {
		return other, true
	}
	return m, m == other || (m.endsTLS() && other == modePassthrough)
}

// validation says how the listener checks client certificates, or is nil. The Gateway API defines this only for HTTPS.
func (l *listener) validation() *gateway.FrontendTLSValidation {
	if l.mode() != modeHTTPS {
		return nil
	}
	return l.gateway.validation(l.Port)
}
