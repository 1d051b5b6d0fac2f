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

func TestWhatARefusedSecretGuardsIsClosed(t *testing.T) {
	t.Parallel()
	n := new(node)
	route := routetable.Route{
		Name: "staff", TLS: "off", Respond: &routetable.Respond{Status: 200},
		Auth: []routetable.Auth{{Basic: &routetable.Basic{File: "secret:new"}}},
	}
	plan := &derive.Plan{Secrets: map[string]string{"new": "text"}, Table: &routetable.Spec{Routes: []routetable.Route{route}}}
	plan.Table.Listeners = []routetable.Listener{{Name: "partners", Address: ":19443", TLS: &routetable.ListenerTLS{
		Certificates: []routetable.CertificateFiles{{Cert: "secret:cert", Key: "secret:key"}},
		ClientCA:     "secret:new", ClientCertRequired: true,
	}}}
	if _, err := open(t, n).Write(t.Context(), time.Now(), plan); err != nil {
		t.Fatal(err)
	}
	if got := n.spec.Routes[0]; got.Respond.Status != 500 || got.Auth != nil || len(n.spec.Listeners) > 0 {
		t.Errorf("got %+v and the listeners %+v", got, n.spec.Listeners)
	}
}
