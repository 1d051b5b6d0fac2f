package mesh_test

import (
	"reflect"
	"testing"
	"time"

	"github.com/meshgw/meshgw/routetable"

	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/derive"
)

func TestARefusedSecretOrUpstreamAffectsOnlyItsOwnHost(t *testing.T) {
	t.Parallel()
	stored, refused := routetable.CertificateFiles{Cert: "secret:cert", Key: "secret:key"}, routetable.CertificateFiles{Cert: "secret:new", Key: "secret:key"}
	n := new(node)
	reasons, err := open(t, n).Write(t.Context(), time.Now(), &derive.Plan{Secrets: map[string]string{"new": "text"}, Table: &routetable.Spec{
		Upstreams: []routetable.Upstream{{Name: "dev", Protocol: "unknown"}},
		Listeners: []routetable.Listener{{Name: "shared", Address: ":19443", TLS: &routetable.ListenerTLS{
			HostCertificates: map[string][]routetable.CertificateFiles{"shop.test": {refused, stored}, "dev.test": {refused}},
			HostClientCAs:    map[string]string{"shop.test": "secret:ca", "dev.test": "secret:ca"}, HostClientCRLs: map[string]string{"dev.test": "secret:new"},
		}}},
	}})
	if err != nil || reasons["upstream/dev"] == "" || len(n.spec.Listeners) != 1 {
		t.Fatalf("got %v, %v and %+v", err, reasons, n.spec)
	}
	got := n.spec.Listeners[0].TLS
	if !reflect.DeepEqual(got.HostCertificates, map[string][]routetable.CertificateFiles{"shop.test": {stored}}) ||
		!reflect.DeepEqual(got.HostClientCAs, map[string]string{"shop.test": "secret:ca", "dev.test": routetable.NoClientCA}) {
		t.Errorf("got %+v", got)
	}
}
