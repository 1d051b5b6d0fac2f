package ingress_test

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/derive"
	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/ingress"
	"github.com/meshgw/meshgw/test/poll"
)

func configMap(name string, data map[string]string) corev1.ConfigMap {
	return corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: "nginx", Name: name}, Data: data}
}

func TestPassthroughShowsTheCertificateOfTheService(t *testing.T) {
	t.Parallel()
	c := &ingress.Cluster{ConfigMaps: []corev1.ConfigMap{configMap("config", nil)}}
	certificate := addSecrets(t, c)
	addService(t, c, "web", "http")
	addService(t, c, "tls", "https")
	guest := newIngress(t, "guest", "web.test", `ssl-passthrough: "true"`, "/guest tls Prefix")
	guest.Namespace, guest.CreationTimestamp = "dev", metav1.Unix(1, 0)
	c.Ingresses = []networkingv1.Ingress{newIngress(t, "pass", "pass.test", `ssl-passthrough: "true"`, "/ tls Prefix"), newIngress(t, "web", "web.test", "", "/ web Prefix"), guest}
	for isOn, want := range map[bool]string{true: "example.com", false: "meshgw.invalid"} {
		s := serve(t, c, certificate, ingress.Options{SSLPassthrough: isOn})
		for _, ask := range [][3]string{{"pass.test", "GET https /", "certificate for " + want}, {"pass.test", "GET http /", "tls got GET"}, {"web.test", "GET https /", "web got GET"}} {
			if got := s.ask(t, ask[0], ask[1]); !strings.HasPrefix(got, "200") || !strings.Contains(got, ask[2]) {
				t.Errorf("passthrough %t, %s %s: got %s, want %s", isOn, ask[0], ask[1], got, ask[2])
			}
		}
	}
}

// addLineService adds a Service that speaks first, and then repeats the first line that it gets.
func addLineService(t *testing.T, c *ingress.Cluster, name string) {
	t.Helper()
	ln, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = ln.Close() })
	go func() {
		for conn, err := ln.Accept(); err == nil; conn, err = ln.Accept() {
			fmt.Fprint(conn, "hello ")
			line, _ := bufio.NewReader(conn).ReadString('\n')
			fmt.Fprint(conn, line)
			_ = conn.Close()
		}
	}()
	addService(t, c, name, "http")
	_, port, _ := net.SplitHostPort(ln.Addr().String())
	for i := range c.Slices[len(c.Slices)-1].Ports {
		c.Slices[len(c.Slices)-1].Ports[i].Port = new(parse[int32](t, port))
	}
}

func TestTCPServicesAreServed(t *testing.T) {
	t.Parallel()
	c := &ingress.Cluster{ConfigMaps: []corev1.ConfigMap{configMap("config", nil), configMap("tcp", map[string]string{
		"5432": "shop/db:80", "5433": "shop/db:other::PROXY", "5434": "shop/missing:80", "443": "shop/db:80", "5435": "db",
	})}}
	certificate := addSecrets(t, c)
	addLineService(t, c, "db")
	s := serve(t, c, certificate, ingress.Options{TCPServices: "nginx/tcp"})
	for _, tc := range []struct{ port, send, want string }{{"5432", "ping\n", "hello ping"}, {"5433", "", "hello PROXY TCP4 127.0.0.1 "}, {"5434", "", ""}} {
		var conn net.Conn
		poll.Within(t, time.Minute, "the port is open", func() (err error) {
			conn, err = new(net.Dialer).DialContext(t.Context(), "tcp", s.ports["eu.ingress."+tc.port])
			return err
		})
		fmt.Fprint(conn, tc.send)
		got, _ := io.ReadAll(conn)
		_ = conn.Close()
		if !strings.HasPrefix(string(got), tc.want) || (tc.want == "" && len(got) > 0) {
			t.Errorf("port %s: got %q, want %q", tc.port, got, tc.want)
		}
		if strings.Contains(tc.want, "PROXY") && !strings.HasSuffix(strings.TrimSpace(string(got)), " "+tc.port) {
			t.Errorf("got %q, want the destination port %s", got, tc.port)
		}
	}
	var unserved []string
	for _, n := range s.result.TCPNotes {
		unserved = append(unserved, strings.Fields(n.Subject)[1])
	}
	if want := []string{"443", "5434", "5435"}; !slices.Equal(unserved, want) {
		t.Errorf("got the notes %v, want notes for %v", s.result.TCPNotes, want)
	}
}

func TestATCPServiceKeepsItsPortOfTheNodes(t *testing.T) {
	t.Parallel()
	settings := derive.Settings{Controller: derive.DefaultController, Region: "eu", Namespace: "meshgw"}
	translator := ingress.Translator{Settings: ingress.Settings{Settings: settings, Options: ingress.Options{TCPServices: "nginx/tcp"}}}
	gateways, ports := shopGateway(t), map[string]string{}
	for _, step := range []struct{ added, want string }{{"6379", "80:19080 443:19443 6379:20001"}, {"22", "80:19080 443:19443 22:20002 6379:20001"}} {
		ports[step.added] = "shop/db:80"
		plan := derive.From(gateways, settings)
		translator.Add(plan, &ingress.Cluster{Services: gateways.Services, ConfigMaps: []corev1.ConfigMap{configMap("tcp", ports)}})
		gateways.Services = plan.Services
		var got []string
		for _, p := range plan.Services[1].Spec.Ports {
			got = append(got, fmt.Sprint(p.Port, ":", p.TargetPort.IntVal))
		}
		if strings.Join(got, " ") != step.want {
			t.Errorf("got the ports %v, want %s", got, step.want)
		}
	}
}

func TestATCPServicePrefersAPortToATargetPort(t *testing.T) {
	t.Parallel()
	plan := derive.NewPlan()
	translator := ingress.Translator{Settings: ingress.Settings{Settings: derive.Settings{Region: "eu"}, Options: ingress.Options{TCPServices: "nginx/tcp"}}}
	translator.Add(plan, &ingress.Cluster{
		ConfigMaps: []corev1.ConfigMap{configMap("tcp", map[string]string{"5432": "shop/db:5432"})},
		Services: parse[[]corev1.Service](t, `[{metadata: {namespace: shop, name: db}, spec: {ports: [
  {name: direct, port: 15432, targetPort: 5432}, {name: pooled, port: 5432, targetPort: 6432}]}}]`),
	})
	if got, want := plan.Table.Upstreams[0].Endpoints[0].URL, "set+tcp://eu.shop.db.5432"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
