package dial

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"syscall"
	"time"

	"github.com/meshgw/meshgw/dataplane/upstream"
)

// ErrorText describes why no connection could be opened. The text has no ports or times, so
// it stays the same as long as the cause does. mismatch is true if the endpoint speaks another
// protocol.
func ErrorText(err error) (text string, mismatch bool) {
	if m, ok := errors.AsType[upstream.ProtocolMismatch](err); ok {
		return string(m), true
	}
	if name, ok := errors.AsType[*net.DNSError](err); ok {
		return lookupErrorText(name), false
	}
	if unverified, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return "its certificate is not valid: " + certErrorText(unverified.Err), false
	}
	if alert := TLSAlert(err); alert != "" {
		return "it ended the TLS handshake: " + alert, false
	}
	e, ok := errors.AsType[net.Error](err)
	late := (ok && e.Timeout()) ||
		errors.Is(err, os.ErrDeadlineExceeded) ||
		errors.Is(err, context.DeadlineExceeded)
	wasClosed := isEOF(err) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
	switch shaking := errors.Is(err, errHandshake); {
	case shaking && late:
		return "no response to the TLS handshake in time", false
	case shaking && wasClosed:
		return "it closed the connection during the TLS handshake", false
	case late:
		return "no connection in time", false
	}
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		return errno.Error(), false
	}
	if isEOF(err) {
		return "it closed the connection", false
	}
	for {
		cause := errors.Unwrap(err)
		if cause == nil {
			return err.Error(), false
		}
		err = cause
	}
}

// TLSAlert returns the alert with which the other side ended a TLS connection, such as that it
// requires a certificate; empty if err is none. In TLS 1.3 it may arrive after the handshake,
// instead of a response.
func TLSAlert(err error) string {
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "remote error" { // crypto/tls gives alerts this Op
		return op.Err.Error()
	}
	return ""
}

func lookupErrorText(err *net.DNSError) string {
	switch {
	case err.IsNotFound:
		return "no such name: " + err.Name
	case err.IsTimeout:
		return "DNS timeout for " + err.Name
	}
	return fmt.Sprintf("DNS lookup of %s failed: %s", err.Name, err.Err)
}

// certErrorText describes what is wrong with a certificate. The text of crypto/x509 has the current
// time if it has expired, which would change each time.
func certErrorText(err error) string {
	invalid, ok := errors.AsType[x509.CertificateInvalidError](err)
	if ok && invalid.Reason == x509.Expired && invalid.Cert != nil {
		if time.Now().Before(invalid.Cert.NotBefore) {
			return "it is not valid before " + invalid.Cert.NotBefore.UTC().Format(time.RFC3339)
		}
		return "it expired at " + invalid.Cert.NotAfter.UTC().Format(time.RFC3339)
	}
	return err.Error()
}

func isEOF(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
}

// IsLocalFailure reports whether this process or its machine has run out of a resource,
// which says nothing about the endpoint.
func IsLocalFailure(err error) bool {
	shortages := []error{syscall.EMFILE, syscall.ENFILE, syscall.EADDRNOTAVAIL, syscall.ENOBUFS, syscall.ENOMEM}
	for _, local := range shortages {
		if errors.Is(err, local) {
			return true
		}
	}
	return false
}
