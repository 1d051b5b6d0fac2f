package ingress_test

import (
	"bytes"
	"cmp"
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"maps"
	"math/big"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/test/nodetest"
	"github.com/meshgw/meshgw/test/pki"
	"github.com/meshgw/meshgw/test/poll"
	"github.com/meshgw/meshgw/test/programs"
	"github.com/meshgw/meshgw/test/rig"

	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/derive"
	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/ingress"
	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/mesh"
)

// startNode starts a node, and returns a client of its admin port.
func startNode(t *testing.T) *api.Client {
	t.Helper()
	dir := t.TempDir()
	program := os.Getenv("MESHGW")
	if program == "" {
		program = programs.Build(t, programs.Meshgw)
	}
	keyring, tokens := filepath.Join(dir, "keyring.json"), filepath.Join(dir, "tokens")
	if out, err := exec.CommandContext(t.Context(), program, "keygen", "--keyring", keyring).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	if err := os.WriteFile(tokens, []byte("kubernetes source token-of-the-test\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return nodetest.Start(t, nodetest.Config{
		Program: program, Token: "token-of-the-test", Args: []string{"--region", "eu", "--keyring", keyring, "--admin-tokens", tokens},
	}).Admin
}

// parse reads an object as people write it.
func parse[T any](tb testing.TB, text string) (o T) {
	tb.Helper()
	if err := yaml.UnmarshalStrict([]byte(text), &o); err != nil {
		tb.Fatalf("%v in %s", err, text)
	}
	return o
}

// pod answers with its name, and with what it has got. As a login service it lets in the user ann.
func pod(name string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/auth" {
			w.Header().Set("X-User", r.Header.Get("X-Login"))
			w.Header().Set("X-Subject", r.Header.Get("Ssl-Client-Subject-Dn")+r.Header.Get("Ssl-Client-Cert"))
			w.Header().Set("X-Seen", strings.Join([]string{r.Host, r.Header.Get("X-Real-Ip"), r.Header.Get("X-Auth-Request-Redirect")}, " "))
			w.Header().Set("X-Asked", r.Header.Get("X-Original-Url"))
			if r.Header.Get("X-Login") != "ann" {
				w.WriteHeader(http.StatusUnauthorized)
			}
		}
		if status, err := strconv.Atoi(r.Header.Get("X-Status")); err == nil && name != "errors" {
			w.WriteHeader(status)
		} else if status, err := strconv.Atoi(r.Header.Get("X-Code")); err == nil {
			w.WriteHeader(status)
		}
		w.Header().Set("X-Powered-By", "pod")
		w.Header().Set("Server", "pod")
		size, _ := io.Copy(io.Discard, r.Body)
		fmt.Fprintf(w, "%s got %s %s for %s by %s with %d bytes\n", name, r.Method, r.URL, r.Host, r.Proto, size)
		for _, field := range slices.Sorted(maps.Keys(r.Header)) {
			fmt.Fprintf(w, "got %s: %s\n", strings.ToLower(field), strings.Join(r.Header[field], ", "))
		}
	})
}

// addService adds a Service with a pod.
func addService(t *testing.T, c *ingress.Cluster, name string, kind string) {
	t.Helper()
	server := httptest.NewUnstartedServer(pod(name))
	switch kind {
	case "https":
		server.EnableHTTP2 = true
		server.StartTLS()
	case "h2c":
		server.Config.Protocols = new(http.Protocols)
		server.Config.Protocols.SetUnencryptedHTTP2(true)
		server.Start()
	default:
		server.Start()
	}
	t.Cleanup(server.Close)
	u, err := url.Parse(server.URL)
	if err != nil {
		t.Fatal(err)
	}
	port, _ := strconv.Atoi(u.Port())
	s := parse[corev1.Service](t, `{metadata: {namespace: shop}, spec: {clusterIP: 127.0.0.1, ports: [{name: http, port: `+u.Port()+`}, {name: other, port: 80}]}}`)
	s.Name = name
	slice := parse[discoveryv1.EndpointSlice](t, `{metadata: {namespace: shop}, addressType: IPv4, endpoints: [{addresses: [127.0.0.1]}]}`)
	slice.Labels = map[string]string{discoveryv1.LabelServiceName: name}
	for _, name := range []string{"http", "other"} {
		at := int32(port)
		slice.Ports = append(slice.Ports, discoveryv1.EndpointPort{Name: &name, Port: &at})
	}
	c.Services, c.Slices = append(c.Services, s), append(c.Slices, slice)
}

// newCertificate returns a certificate for all hosts that is a CA, too.
func newCertificate(t *testing.T) (cert, keyPEM []byte) {
	t.Helper()
	return newCertificateFor(t, "*.test")
}

func newCertificateFor(t *testing.T, hosts ...string) (cert, keyPEM []byte) {
	t.Helper()
	id := pki.ForHosts(t, hosts...)
	return id.CertPEM(), id.KeyPEM()
}

// addSecrets adds certificates and passwords. It returns the certificate that the Secret ca trusts.
func addSecrets(t *testing.T, c *ingress.Cluster) tls.Certificate {
	t.Helper()
	cert, keyPEM := newCertificate(t)
	otherCA, _ := newCertificate(t)
	secret := func(name string, data map[string][]byte) {
		c.Secrets = append(c.Secrets, corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: name}, Data: data})
	}
	secret("cert", map[string][]byte{"tls.crt": cert, "tls.key": keyPEM})
	secret("ca", map[string][]byte{"ca.crt": cert})
	secret("other-ca", map[string][]byte{"ca.crt": otherCA})
	damaged := slices.Concat(cert, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: []byte("cut")}))
	secret("damaged", map[string][]byte{"tls.crt": damaged, "tls.key": keyPEM, "ca.crt": damaged})
	secret("users", map[string][]byte{"auth": []byte("ann:$apr1$lZL6V/ci$PR6QJXkRFUzdUuaYcwrI//\n")}) // secret
	secret("map", map[string][]byte{"ann": []byte("$apr1$lZL6V/ci$PR6QJXkRFUzdUuaYcwrI//")})
	pair, err := tls.X509KeyPair(cert, keyPEM)
	if err != nil {
		t.Fatal(err)
	}
	revoked := &x509.RevocationList{
		Number: big.NewInt(1), NextUpdate: time.Now().Add(time.Hour), RevokedCertificateEntries: []x509.RevocationListEntry{{SerialNumber: pair.Leaf.SerialNumber, RevocationTime: time.Now()}},
	}
	signer, _ := pair.PrivateKey.(*ecdsa.PrivateKey)
	list, err := x509.CreateRevocationList(rand.Reader, revoked, pair.Leaf, signer)
	if err != nil {
		t.Fatal(err)
	}
	secret("revoking", map[string][]byte{"ca.crt": cert, "ca.crl": list})
	secret("damaged-list", map[string][]byte{"ca.crt": cert, "ca.crl": list[:len(list)/2]})
	return pair
}

// site is a node that serves a cluster.
type site struct {
	ports      map[string]string // addresses of http and https, and of TCP listeners by name
	clientCert tls.Certificate
	result     *ingress.Result
	plan       *derive.Plan
}

// serve has a new node serve a cluster.
func serve(t *testing.T, c *ingress.Cluster, certificate tls.Certificate, options ingress.Options) *site {
	t.Helper()
	options.Classes, options.Config = []string{"nginx"}, "nginx/config"
	plan := derive.NewPlan()
	translator := ingress.Translator{Settings: ingress.Settings{Settings: derive.Settings{Region: "eu", Namespace: "meshgw"}, Options: options}}
	s := &site{ports: map[string]string{}, clientCert: certificate, result: translator.Add(plan, c), plan: plan}
	plan.Fit()
	for i := range plan.Table.Listeners { // the usual ports may be taken on this machine
		l := &plan.Table.Listeners[i]
		l.Address = fmt.Sprint("127.0.0.1:", rig.FreePort(t))
		if l.Protocol == derive.TCP {
			s.ports[l.Name] = l.Address
		} else {
			s.ports[map[bool]string{true: "https", false: "http"}[l.TLS != nil]] = l.Address
		}
	}
	m, err := mesh.Open(t.Context(), startNode(t))
	if err != nil {
		t.Fatal(err)
	}
	refused, err := m.Write(t.Context(), time.Now(), plan)
	if err != nil || len(refused) > len(plan.LeftOut) {
		t.Fatalf("the mesh refuses %v: %v", refused, err)
	}
	poll.Within(t, time.Minute, "the node listens", func() error {
		open, err := m.Listening(t.Context())
		if err == nil && len(open) < 2+len(plan.Table.Listeners) && !open[plan.Table.Listeners[len(plan.Table.Listeners)-1].Name] {
			err = fmt.Errorf("at %v", open)
		}
		return err
	})
	return s
}

// ask sends a request such as "POST https /path?a=1 NAME: VALUE, NAME: VALUE" to a host, and returns the response as
// text: "200", the headers, and the body. A body is as long as the header x-size says; x-opened-for names another host
// for TLS. With x-chunked the body has no length, and x-port adds a port to the host.
func (s *site) ask(t *testing.T, host, request string) string {
	t.Helper()
	words := strings.SplitN(request, " ", 4)
	scheme := words[1]
	var body io.Reader
	header := http.Header{}
	if len(words) > 3 {
		for field := range strings.SplitSeq(words[3], ", ") {
			name, value, _ := strings.Cut(field, ": ")
			header.Add(name, value)
		}
	}
	if size, err := strconv.Atoi(header.Get("X-Size")); err == nil {
		body = bytes.NewReader(make([]byte, size))
	}
	if header.Get("X-Chunked") != "" {
		body = io.MultiReader(body) // hides the length
	}
	if port := header.Get("X-Port"); port != "" {
		host += ":" + port
	}
	r, err := http.NewRequestWithContext(t.Context(), words[0], scheme+"://"+s.ports[scheme]+words[2], body)
	if err != nil {
		t.Fatal(err)
	}
	r.Host, r.Header = host, header
	resp, err := (&http.Transport{
		DisableKeepAlives: true, TLSClientConfig: &tls.Config{ServerName: cmp.Or(header.Get("X-Opened-For"), host), InsecureSkipVerify: true, Certificates: []tls.Certificate{s.clientCert}},
	}).RoundTrip(r)
	if err != nil {
		return err.Error()
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		return err.Error()
	}
	out := strconv.Itoa(resp.StatusCode) + "\n"
	if resp.TLS != nil {
		out += "certificate for " + strings.Join(resp.TLS.PeerCertificates[0].DNSNames, ", ") + "\n"
	}
	for _, field := range slices.Sorted(maps.Keys(resp.Header)) {
		out += strings.ToLower(field) + ": " + strings.Join(resp.Header[field], ", ") + "\n"
	}
	return out + string(text)
}

// newIngress returns an Ingress for a host, with annotations without their prefix, and paths with their type.
func newIngress(tb testing.TB, name, host, annotations string, paths ...string) networkingv1.Ingress {
	tb.Helper()
	ing := parse[networkingv1.Ingress](tb, `{metadata: {namespace: shop}, spec: {ingressClassName: nginx}}`)
	ing.Name, ing.Annotations = name, map[string]string{}
	for key, value := range parse[map[string]string](tb, "{"+annotations+"}") {
		ing.Annotations["nginx.ingress.kubernetes.io/"+key] = value
	}
	rule := networkingv1.IngressRule{Host: host, IngressRuleValue: networkingv1.IngressRuleValue{HTTP: new(networkingv1.HTTPIngressRuleValue)}}
	for _, text := range paths {
		words := strings.Fields(text) // PATH SERVICE TYPE
		kind := networkingv1.PathType(words[2])
		rule.HTTP.Paths = append(rule.HTTP.Paths, networkingv1.HTTPIngressPath{
			Path: words[0], PathType: &kind,
			Backend: networkingv1.IngressBackend{Service: &networkingv1.IngressServiceBackend{Name: words[1], Port: networkingv1.ServiceBackendPort{Name: "http"}}},
		})
	}
	ing.Spec.Rules = []networkingv1.IngressRule{rule}
	return ing
}
