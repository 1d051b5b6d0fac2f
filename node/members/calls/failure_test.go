package calls_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/members/calls"
)

// codesOf calls a mesh in which every call fails with err, and returns the distinct codes of the failures. The mesh
// uses relays if it has more than 64 nodes.
func codesOf(t *testing.T, size int, err error) (codes []string) {
	t.Helper()
	var call calls.Call
	call = func(_ context.Context, _, service string, request []byte) ([]byte, error) {
		if service != calls.RelayService {
			return nil, err
		}
		return calls.ServeRelay(request, time.Now, call)
	}
	first := func(int) int { return 0 }
	results := calls.Everywhere(t.Context(), newFarMesh(size).nodes, time.Now, first, "ask", nil, call)
	_, unanswered := calls.Decode[int](results)
	for _, u := range unanswered {
		codes = append(codes, u.Code)
	}
	return slices.Compact(codes)
}

// remoteAlert returns the error of a TLS client whose server ends the handshake with an alert.
func remoteAlert(t *testing.T, alert byte) error {
	t.Helper()
	client, server := net.Pipe()
	defer client.Close()
	go func() {
		defer server.Close()
		_, _ = server.Read(make([]byte, 1<<16))
		_, _ = server.Write([]byte{21, 3, 3, 0, 2, 2, alert}) // a record with a fatal alert
	}()
	return tls.Client(client, &tls.Config{ServerName: "n1"}).HandshakeContext(t.Context())
}

func TestAFailedCallHasTheSameCodeWithAndWithoutARelay(t *testing.T) {
	for _, test := range []struct {
		err  error
		want string
	}{
		{context.DeadlineExceeded, api.UnansweredTimeout},
		{&net.OpError{Op: "dial", Err: os.ErrDeadlineExceeded}, api.UnansweredTimeout},
		{x509.CertificateInvalidError{Reason: x509.Expired}, api.UnansweredCertificateExpired},
		{remoteAlert(t, 45), api.UnansweredCertificateExpired},
		{remoteAlert(t, 42), ""},
		{errors.New("the timeout of an expired token is invalid"), ""},
	} {
		err := fmt.Errorf("call ask: %w", test.err)
		for way, got := range map[string][]string{
			"directly":  codesOf(t, 3, err),
			"by relays": codesOf(t, 100, err),
		} {
			if !slices.Equal(got, []string{test.want}) {
				t.Errorf("%v, %s: got the codes %q, want %q", err, way, got, test.want)
			}
		}
	}
}
