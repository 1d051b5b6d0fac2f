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
