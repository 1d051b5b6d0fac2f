//go:build kubernetes

package lab

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/cookiejar"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
	gateway "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/meshgw/meshgw/test/poll"
)

// The application of both clusters. The lab's own controllers serve neither its GatewayClass nor its Ingress class. The
// pod has the same address in both clusters, and only the node of its own cluster can reach it.
const (
	sharedNamespace = "shared"
	podAddress      = "10.99.0.5"
	sharedObjects   = `
{apiVersion: v1, kind: Namespace, metadata: {name: shared}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: shared}, spec: {controllerName: example.com/shared}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: edge}, spec: {gatewayClassName: shared,
  listeners: [{name: http, protocol: HTTP, port: 8001}, {name: tcp, protocol: TCP, port: 8002}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: cart},
  spec: {parentRefs: [{name: edge, sectionName: http}], rules: [{backendRefs: [{name: cart, port: 80}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: TCPRoute, metadata: {name: cart},
  spec: {parentRefs: [{name: edge, sectionName: tcp}], rules: [{backendRefs: [{name: cart, port: 80}]}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: cart, annotations: {nginx.ingress.kubernetes.io/affinity: cookie}},
  spec: {ingressClassName: shared, rules: [{http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: cart, port: {number: 80}}}}]}}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: cart, annotations: {meshgw.github.io/shared: "true"}}, spec: {ports: [{port: 80}]}}
---
{apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, metadata: {name: cart, labels: {kubernetes.io/service-name: cart}},
  addressType: IPv4, ports: [{name: "", port: 3000}], endpoints: [{addresses: [` + podAddress + `]}]}`

	// The ports of the generated Services.
	ingressPort   = 80
	httpRoutePort = 8001
	tcpRoutePort  = 8002
)

func TestTwoClustersWithTheSamePodAddressesFailOverToEachOther(t *testing.T) {
	dir := here.path("clusters")
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	eu := &cluster{lab: here, t: t, files: dir, region: "eu", node: "10.246.0.1"}
	us := &cluster{lab: startSecondAPIServer(t), t: t, files: dir, region: "us", node: "10.246.0.2"}
	eu.meshgw("keygen", "--keyring", "keyring.json")
	eu.meshgw("cert", "ca")

	eu.install(eu.node)
	eu.expect("eu")
	eu.expectWarning("NoOtherCluster")
	poll.Within(t, time.Minute, "the Ingress has an event", func() error { return eu.findEvent("NoOtherCluster") })

	us.install(eu.node)
	us.expect("us")
	eu.expectWarning("")
	us.expectWarning("")
	eu.expectSession()
	us.expectSession()
	if out := eu.meshgw("doctor"); strings.Contains(out, "differs between nodes") || !strings.Contains(out, "2 nodes") {
		t.Errorf("the doctor says:\n%s", out)
	}

	eu.setEndpoints()
	eu.expect("us")
	eu.setEndpoints(podAddress)
	eu.expect("eu")
	us.setEndpoints()
	us.expect("eu")

	eu.stopSharing()
	us.expect("nobody")
	us.expectWarning("NoOtherCluster")
	eu.expect("eu")
}

// startSecondAPIServer starts another API server with the Gateway API, until the test ends.
func startSecondAPIServer(t *testing.T) *lab {
	t.Helper()
	l := &lab{bin: here.bin, dir: here.path("second"), portOffset: 100}
	if err := os.Mkdir(l.dir, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := l.startAPIServer(t.Context()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = l.apiServer.Process.Kill()
		_ = l.etcd.Process.Kill()
	})
	if err := l.define(t.Context(), here.definitions); err != nil {
		t.Fatal(err)
	}
	if err := l.connect(); err != nil {
		t.Fatal(err)
	}
	return l
}

// cluster is an API server with one node, one controller and one pod.
type cluster struct {
	*lab
	t      *testing.T
	files  string // the directory with the keys and certificates of the mesh
	region string
	node   string // the node's address
}

func (c *cluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatalf("%s: %v", c.region, err)
	}
}

// meshgw runs a command against the cluster's node, and returns its output. The doctor may exit with any status.
func (c *cluster) meshgw(args ...string) string {
	c.t.Helper()
	cmd := exec.Command(filepath.Join(c.bin, "meshgw"), args...)
	cmd.Dir = c.files
	cmd.Env = []string{"MESHGW_ADMIN=http://" + c.node + ":9901", "MESHGW_TOKEN=" + operatorToken}
	out, err := cmd.CombinedOutput()
	if err != nil && args[0] != "doctor" {
		c.t.Fatalf("meshgw %q: %v\n%s", args, err, out)
	}
	return string(out)
}

// install creates the application, and starts the cluster's processes until the test ends.
func (c *cluster) install(seed string) {
	c.t.Helper()
	for document := range strings.SplitSeq(sharedObjects, "\n---\n") {
		o := &unstructured.Unstructured{Object: *parse[map[string]any](c.t, document)}
		o.SetNamespace(sharedNamespace)
		c.must(c.objects.Create(c.t.Context(), o))
	}
	node := c.startNode(seed)
	c.startPod(node)
	controller, err := c.command(
		c.region+"-controller",
		[]string{"KUBECONFIG=" + c.kubeconfig, "MESHGW_TOKEN=" + programToken},
		"meshgw-kubernetes",
		"--admin=http://"+c.node+":9901",
		"--namespace="+sharedNamespace,
		"--controller-name=example.com/shared",
		"--ingress-class=shared",
		"--shared-namespaces="+sharedNamespace,
		"--scaler=",
	)
	c.must(err)
	c.must(start(controller))
	c.t.Cleanup(func() { _ = controller.Process.Kill() })
}

func (c *cluster) startNode(seed string) *os.Process {
	c.t.Helper()
	name := c.region + "-node"
	c.meshgw("cert", "node", name)
	tokens := fmt.Sprintf("kubernetes-%s source %s\noperator write %s\n", c.region, programToken, operatorToken)
	c.must(os.WriteFile(filepath.Join(c.files, name+".tokens"), []byte(tokens), 0o600))
	node, err := c.command(name, nil, "meshgw", "agent",
		"--node="+name, "--region="+c.region, "--data-dir="+name, "--advertise="+c.node, "--join="+seed+":7946",
		"--admin=:9901", "--admin-tokens="+name+".tokens", "--keyring=keyring.json",
		"--mesh-ca=mesh-ca.pem", "--mesh-cert="+name+".pem", "--mesh-key="+name+"-key.pem",
	)
	c.must(err)
	node.Dir = c.files
	c.must(startAt(node, name, c.node))
	c.t.Cleanup(func() { _ = node.Process.Kill() })
	poll.Within(c.t, time.Minute, name+" is ready", func() error {
		resp, err := http.Get("http://" + c.node + ":9901/readyz")
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		if resp.StatusCode != http.StatusOK {
			return fmt.Errorf("got %s", resp.Status)
		}
		return nil
	})
	return node.Process
}

// startPod starts the echo server in the node's network namespace. The pod is named after the region.
func (c *cluster) startPod(node *os.Process) {
	c.t.Helper()
	pid := strconv.Itoa(node.Pid)
	c.must(runAll("nsenter -t " + pid + " -n ip addr add " + podAddress + "/32 dev lo"))
	pod := exec.Command("nsenter", "-t", pid, "-n", filepath.Join(c.bin, "echo-basic"))
	pod.Env = []string{"POD_NAME=" + c.region}
	c.must(start(pod))
	c.t.Cleanup(func() { _ = pod.Process.Kill() })
}

func (c *cluster) getCart(o client.Object) error {
	return c.objects.Get(c.t.Context(), client.ObjectKey{Namespace: sharedNamespace, Name: "cart"}, o)
}

func (c *cluster) setEndpoints(addresses ...string) {
	c.t.Helper()
	var slice discoveryv1.EndpointSlice
	c.must(c.getCart(&slice))
	slice.Endpoints = nil
	for _, address := range addresses {
		slice.Endpoints = append(slice.Endpoints, discoveryv1.Endpoint{Addresses: []string{address}})
	}
	c.must(c.objects.Update(c.t.Context(), &slice))
}

func (c *cluster) stopSharing() {
	c.t.Helper()
	var service corev1.Service
	c.must(c.getCart(&service))
	service.Annotations = nil
	c.must(c.objects.Update(c.t.Context(), &service))
}

// url returns where a generated Service sends the connections for one of its ports.
func (c *cluster) url(port int32) (url string) {
	c.t.Helper()
	poll.Within(c.t, time.Minute, "the controller has generated its Services", func() error {
		var services corev1.ServiceList
		c.must(c.objects.List(c.t.Context(), &services, client.InNamespace(sharedNamespace)))
		for _, service := range services.Items {
			for _, p := range service.Spec.Ports {
				if p.Port == port && service.Spec.Type == corev1.ServiceTypeLoadBalancer {
					url = fmt.Sprintf("http://%s:%d/", c.node, p.TargetPort.IntVal)
					return nil
				}
			}
		}
		return fmt.Errorf("no Service has port %d", port)
	})
	return url
}

// expectPod returns an error unless a pod answers twenty requests in a row. A request that no pod answers counts as
// answered by "nobody". jar may be nil.
func expectPod(url, want string, jar http.CookieJar) error {
	browser := http.Client{Jar: jar, Timeout: time.Minute, Transport: &http.Transport{DisableKeepAlives: true}}
	for range 20 {
		echo := struct{ Pod string }{"nobody"}
		resp, err := browser.Get(url)
		if err == nil {
			err = json.NewDecoder(resp.Body).Decode(&echo)
			_ = resp.Body.Close()
		}
		if echo.Pod != want {
			return fmt.Errorf("%s has answered (error: %w)", echo.Pod, err)
		}
	}
	return nil
}

// expect waits until a pod answers the cluster's clients, at the Ingress and at both routes.
func (c *cluster) expect(pod string) {
	c.t.Helper()
	for _, port := range []int32{ingressPort, httpRoutePort, tcpRoutePort} {
		url := c.url(port)
		what := fmt.Sprintf("%s answers at port %d of %s", pod, port, c.region)
		poll.Within(c.t, 2*time.Minute, what, func() error { return expectPod(url, pod, nil) })
	}
}

// expectSession checks that a sticky session stays on the cluster's own pod.
func (c *cluster) expectSession() {
	c.t.Helper()
	jar, err := cookiejar.New(nil)
	c.must(err)
	c.must(expectPod(c.url(ingressPort), c.region, jar))
}

// expectWarning waits until the HTTPRoute has the condition ServiceShared with a reason, or lacks it if reason is empty.
func (c *cluster) expectWarning(reason string) {
	c.t.Helper()
	poll.Within(c.t, time.Minute, fmt.Sprintf("the route of %s has the warning %q", c.region, reason), func() error {
		var route gateway.HTTPRoute
		c.must(c.getCart(&route))
		for _, parent := range route.Status.Parents {
			got := ""
			if warning := meta.FindStatusCondition(parent.Conditions, "meshgw.github.io/ServiceShared"); warning != nil {
				got = warning.Reason
			}
			if got == reason && meta.IsStatusConditionTrue(parent.Conditions, "Accepted") {
				return nil
			}
		}
		return fmt.Errorf("its status is %+v", route.Status)
	})
}

func (c *cluster) findEvent(reason string) error {
	var events corev1.EventList
	c.must(c.objects.List(c.t.Context(), &events, client.InNamespace(sharedNamespace)))
	for _, e := range events.Items {
		if e.InvolvedObject.Kind == "Ingress" && e.Reason == reason {
			return nil
		}
	}
	return fmt.Errorf("none of %d events has the reason %s", len(events.Items), reason)
}
