package derive_test

import (
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/meshgw/meshgw/test/pki"
)

// certificate returns a Secret with the name tls that has a certificate.
func certificate(t *testing.T, namespace string) corev1.Secret {
	t.Helper()
	id := pki.ForHosts(t)
	s := parse[corev1.Secret](t, `{metadata: {name: tls}, type: kubernetes.io/tls}`)
	s.Namespace = namespace
	s.Data = map[string][]byte{"tls.crt": id.CertPEM(), "tls.key": id.KeyPEM()}
	return s
}
