//go:build kubernetes

package lab

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/test/poll"
)

func TestADeploymentAtZeroServesItsFirstRequest(t *testing.T) {
	s := openShop(t, "on-demand")
	if err := here.objects.Patch(t.Context(), s.deployment, client.RawPatch("application/merge-patch+json",
		[]byte(`{"metadata": {"annotations": {"meshgw.github.io/on-demand": "1"}}}`))); err != nil {
		t.Fatal(err)
	}
	routeOnDemand(t, s.namespace, startScaler(t))
	ready := watchReadyPods(t, s.namespace)

	var addresses []string
	for i := range 10 {
		poll.Within(t, time.Minute, "the Deployment has no pods", func() error {
			var pods corev1.PodList
			if err := here.objects.List(t.Context(), &pods, client.InNamespace(s.namespace)); err != nil || len(pods.Items) == 0 {
				return err
			}
			return errors.New("it has some")
		})
		for len(ready) > 0 {
			addresses = append(addresses, (<-ready).address)
		}
		resp, err := s.client.Post("http://"+nodeAt(1+i%nodes)+":8080/on-demand", "text/plain", strings.NewReader("first"))
		if err != nil {
			t.Fatal(err)
		}
		served := time.Now()
		resp.Body.Close()
		if resp.StatusCode != http.StatusOK {
			t.Fatalf("start %d: got %s: %s", i+1, resp.Status, resp.Header.Get("X-Meshgw-Error"))
		}
		var pod readyPod
		select {
		case pod = <-ready:
		case <-time.After(10 * time.Second):
			t.Fatalf("start %d: the request was served, but no pod became ready", i+1)
		}
		t.Logf("start %d: served %v after the pod at %s was ready", i+1, served.Sub(pod.at).Round(time.Millisecond), pod.address)
		if served.Sub(pod.at) > time.Second || slices.Contains(addresses, pod.address) {
			t.Errorf("start %d: want a response within a second, from an address other than %v", i+1, addresses)
		}
		addresses = append(addresses, pod.address)
	}
}

// startScaler installs on-demand.yaml, starts a copy of the controller that answers the webhooks, and returns its URL.
func startScaler(t *testing.T) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(filepath.Dir(here.manifest), "on-demand.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	for document := range strings.SplitSeq(string(text), "\n---\n") {
		if err := here.objects.Create(t.Context(), &unstructured.Unstructured{Object: *parse[map[string]any](t, document)}); err != nil {
			t.Fatal(err)
		}
	}
	address := nodeAddress + ":18090"
	cmd, err := here.launch([]string{"KUBECONFIG=" + here.door.kubeconfig, "MESHGW_TOKEN=" + programToken}, "meshgw-kubernetes",
		"--admin", "http://"+nodeAt(1)+":9901", "--ingress-class", "nginx", "--publish-status", "--local-services", "cluster.local", "--scaler", address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Process.Kill() })
	return "http://" + address
}

// routeOnDemand adds the route /on-demand, whose upstream has the endpoint set that the controller keeps for the shop.
func routeOnDemand(t *testing.T, namespace, scaler string) {
	t.Helper()
	admin, err := api.New(nodeAt(1)+":9901", operatorToken, nil)
	if err != nil {
		t.Fatal(err)
	}
	sets, err := admin.EndpointSets(t.Context())
	i := slices.IndexFunc(sets, func(set api.EndpointSet) bool { return strings.Contains(set.Name, namespace) })
	if i < 0 {
		t.Fatalf("no endpoint set for %s in %v: %v", namespace, sets, err)
	}
	t.Logf("the endpoint set is %s", sets[i].Name)
	routes := fmt.Appendf(nil, `
upstreams:
  - name: on-demand
    endpoints: [{url: "set+http://%s"}]
    on_demand: {start: "%[2]s/%[3]s/cart/up", stop: "%[2]s/%[3]s/cart/down", idle: 2s}
routes: [{name: on-demand, match: [{path: /on-demand}], upstream: on-demand}]`, sets[i].Name, scaler, namespace)
	if _, err := admin.Apply(t.Context(), routes, api.ApplyOptions{}); err != nil {
		t.Fatal(err)
	}
}

type readyPod struct {
	address string
	at      time.Time // when the API server reported it; its own timestamps are whole seconds
}

// watchReadyPods reports each pod of a namespace once, when it has become ready.
func watchReadyPods(t *testing.T, namespace string) <-chan readyPod {
	t.Helper()
	watch, err := here.client.CoreV1().Pods(namespace).Watch(t.Context(), metav1.ListOptions{ResourceVersion: "0"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(watch.Stop)
	ready, seen := make(chan readyPod, 100), map[string]bool{}
	go func() {
		for event := range watch.ResultChan() {
			if pod, ok := event.Object.(*corev1.Pod); ok && pod.Status.PodIP != "" && !seen[pod.Name] { // the lab sets both at once
				seen[pod.Name] = true
				ready <- readyPod{pod.Status.PodIP, time.Now()}
			}
		}
	}()
	return ready
}
