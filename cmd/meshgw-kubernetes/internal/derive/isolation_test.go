package derive_test

import (
	"maps"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	gateway "sigs.k8s.io/gateway-api/apis/v1"
)

func TestEachListenerKeepsItsOwnCertificate(t *testing.T) {
	t.Parallel()
	https := func(name, host, secret string) string {
		return `{name: ` + name + `, protocol: HTTPS, port: 443, hostname: "` + host + `", tls: {certificateRefs: [{name: ` + secret + `}]}}`
	}
	c := withTeam(t)
	wildcard := certificate(t, "shop")
	wildcard.Name = "wildcard"
	c.Secrets = []corev1.Secret{wildcard, certificate(t, "shop"), certificate(t, "team")}
	c.Gateways[0].Spec.Listeners = parse[[]gateway.Listener](t, "["+https("all", "*.example.com", "wildcard")+","+https("shop", "shop.example.com", "tls}, {name: wildcard")+"]")
	c.ListenerSets[0].Spec.Listeners = parse[[]gateway.ListenerEntry](t, "["+strings.Join([]string{
		https("own", "team.example.com", "tls"), https("taken", "shop.example.com", "tls"), https("invalid", strings.Repeat("a", 64)+".example.com", "tls"),
	}, ",")+"]")
	tls, got := from(t, c).Table.Listeners[0].TLS, map[string]string{}
	for host, all := range tls.HostCertificates {
		for _, files := range all {
			got[host] = strings.TrimSpace(got[host] + " " + files.Cert)
		}
	}
	want := map[string]string{"*.example.com": "secret:eu.shop.wildcard.cert", "shop.example.com": "secret:eu.shop.tls.cert secret:eu.shop.wildcard.cert", "team.example.com": "secret:eu.team.tls.cert"}
	if !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	for _, files := range tls.Certificates {
		if strings.Contains(files.Cert, "team") {
			t.Errorf("other hosts can get the certificate of the ListenerSet: %v", tls.Certificates)
		}
	}
}

func TestARouteUsesTheTCPPortOfAService(t *testing.T) {
	t.Parallel()
	c := shop(t, cartRoute)
	c.Services[0].Spec.Ports = []corev1.ServicePort{{Name: "quic", Port: 8080, Protocol: corev1.ProtocolUDP}, {Name: "web", Port: 8080, Protocol: corev1.ProtocolTCP}}
	c.Slices[0].Ports[0].Name = new("web")
	if got := from(t, c).Sets["eu.shop.cart.8080"]; len(got) != 2 {
		t.Errorf("got the endpoints %v", got)
	}
}
