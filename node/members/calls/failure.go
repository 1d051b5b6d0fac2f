package calls

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"

	"github.com/meshgw/meshgw/api"
)

// alertCertificateExpired is the alert with which a TLS peer rejects a certificate for its dates (RFC 8446, section 6).
const alertCertificateExpired = tls.AlertError(45)

// relayedError is the error of a call that a relay has made.
type relayedError struct {
	text string
	code string
}

func (e relayedError) Error() string { return e.text }

// failureText describes the error of a call. The socket's error says nothing useful about a node that accepts the
// connection and then stays silent.
func failureText(err error) string {
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Timeout() && op.Op != "dial" {
		return "no answer in time, so the node may be frozen, overloaded or cut off"
	}
	return err.Error()
}

// failureCode returns the api.Unanswered.Code for the error of a call.
func failureCode(err error) string {
	if relayed, ok := errors.AsType[relayedError](err); ok {
		return relayed.code
	}
	if network, ok := errors.AsType[net.Error](err); ok && network.Timeout() {
		return api.UnansweredTimeout
	}
	if invalid, ok := errors.AsType[x509.CertificateInvalidError](err); ok && invalid.Reason == x509.Expired {
		return api.UnansweredCertificateExpired
	}
	// crypto/tls does not export the type of the alerts that it receives.
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Err.Error() == alertCertificateExpired.Error() {
		return api.UnansweredCertificateExpired
	}
	return ""
}
