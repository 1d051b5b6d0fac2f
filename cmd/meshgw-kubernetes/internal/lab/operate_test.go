//go:build kubernetes

package lab

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	gateway "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/meshgw/meshgw/test/poll"
)

// balancerOf returns the Service of a shop's Gateway.
func (s *shop) balancerOf(t *testing.T) *corev1.Service {
	t.Helper()
	var all corev1.ServiceList
	if err := here.objects.List(t.Context(), &all, client.InNamespace("meshgw")); err != nil {
		t.Fatal(err)
	}
	for i := range all.Items {
		if all.Items[i].Annotations["meshgw.github.io/gateway"] == s.namespace+"/web" {
			return &all.Items[i]
		}
	}
	t.Fatal("the Gateway has no Service")
	return nil
}

func patch(t *testing.T, o client.Object, kind types.PatchType, text string) {
	t.Helper()
	if err := here.objects.Patch(t.Context(), o, client.RawPatch(kind, []byte(text))); err != nil {
		t.Fatal(err)
	}
}

func TestAGatewaysServiceKeepsItsAddressAndTheEditsOfOthers(t *testing.T) {
	s := openShop(t, "edited")
	before := s.balancerOf(t)
	patch(t, before, types.StrategicMergePatchType, `{"metadata": {"annotations": {"theirs": "1"}},
  "spec": {"externalTrafficPolicy": "Cluster", "loadBalancerSourceRanges": ["10.0.0.0/8"], "ports": [{"name": "ssh", "port": 22}]}}`)
	g := parse[gateway.Gateway](t, `{metadata: {name: web, namespace: edited}}`)
	for _, step := range []struct {
		listeners string
		count     int
	}{
		{`[{"name": "https", "protocol": "HTTPS", "port": 443, "tls": {"certificateRefs": [{"name": "missing"}]}}]`, 1},
		{`[{"name": "http", "protocol": "HTTP", "port": 80}, {"name": "more", "protocol": "HTTP", "port": 81}]`, 2},
	} {
		patch(t, g, types.MergePatchType, `{"spec": {"listeners": `+step.listeners+`}}`)
		poll.Within(t, time.Minute, "the controller has seen the listeners", func() error {
			if err := here.objects.Get(t.Context(), client.ObjectKeyFromObject(g), g); err != nil {
				return err
			}
			if len(g.Status.Listeners) != step.count || g.Status.Conditions[0].ObservedGeneration != g.Generation {
				return fmt.Errorf("got %+v", g.Status)
			}
			return nil
		})
	}
	poll.Within(t, time.Minute, "the Service has the new port and all that it had", func() error {
		now := s.balancerOf(t)
		if now.UID != before.UID || len(now.Spec.Ports) != 3 || now.Annotations["theirs"] != "1" ||
			now.Spec.ExternalTrafficPolicy != corev1.ServiceExternalTrafficPolicyCluster || len(now.Spec.LoadBalancerSourceRanges) != 1 {
			return fmt.Errorf("got %+v", now)
		}
		return s.get("/cart")
	})
}

// The second installation shares the namespace of the first. Its nodes are a mesh of their own.
func TestASecondInstallationServesItsClassesAtSeparateLoadBalancers(t *testing.T) {
	s := openShop(t, "second")
	first := s.balancerOf(t)
	const secondNode, metrics = "10.245.0.9", "127.0.0.1:9902"
	node, err := here.command("second-node", nil, "meshgw", "agent", "--node", "second", "--region", "lab", "--data-dir", here.path("second"), "--admin", ":9901",
		"--admin-tokens", here.path("tokens"), "--advertise", secondNode, "--keyring", here.path("keyring.json"))
	if err != nil {
		t.Fatal(err)
	}
	if err := startAt(node, "second", secondNode); err != nil {
		t.Fatal(err)
	}
	controller, err := here.command("second-controller", []string{"KUBECONFIG=" + here.kubeconfig, "MESHGW_TOKEN=" + programToken}, "meshgw-kubernetes",
		"--admin", "http://"+secondNode+":9901", "--controller-name", "example.com/second", "--nodes", "app=second", "--scaler", "", "--metrics", metrics, "--publish-status",
		"--service", `{"annotations": {"all": "1"}}`, "--ingress-class", "public", "--ingress-service", `{"externalTrafficPolicy": "Cluster"}`,
		"--separate-ingress", `{"class": "internal", "service": {"type": "ClusterIP"}}`)
	if err != nil {
		t.Fatal(err)
	}
	if err := start(controller); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		signal(t, controller.Process, os.Kill)
		signal(t, node.Process, os.Kill)
	})

	balancers := map[string]*corev1.Service{}
	for _, class := range []string{"public", "internal"} {
		ing := parse[networkingv1.Ingress](t, fmt.Sprintf(`{metadata: {name: %[1]s, namespace: second}, spec: {ingressClassName: %[1]s,
  rules: [{host: %[1]s.example.com, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: cart, port: {number: 80}}}}]}}]}}`, class))
		if err := here.objects.Create(t.Context(), ing); err != nil {
			t.Fatal(err)
		}
		poll.Within(t, time.Minute, "the Ingress has the address of a Service", func() error {
			var all corev1.ServiceList
			if err := errors.Join(here.objects.Get(t.Context(), client.ObjectKeyFromObject(ing), ing), here.objects.List(t.Context(), &all, client.InNamespace("meshgw"))); err != nil {
				return err
			}
			for _, address := range ing.Status.LoadBalancer.Ingress {
				for _, o := range all.Items {
					if at := o.Status.LoadBalancer.Ingress; o.Spec.ClusterIP == address.IP || (len(at) > 0 && at[0].IP == address.IP) {
						balancers[class] = &o
						return nil
					}
				}
			}
			return fmt.Errorf("got %+v", ing.Status)
		})
	}
	if public, internal := balancers["public"], balancers["internal"]; public.Name == "ingress" || public.Spec.ExternalTrafficPolicy != corev1.ServiceExternalTrafficPolicyCluster ||
		internal.Spec.Type != corev1.ServiceTypeClusterIP || internal.Annotations["all"] != "1" {
		t.Errorf("got %+v and %+v", public, internal)
	}
	ask := func(balancer, class string) error {
		body, err := s.askHost(t.Context(), fmt.Sprintf("%s:%d", secondNode, balancers[balancer].Spec.Ports[0].TargetPort.IntVal), class+".example.com")
		if err == nil && !strings.Contains(body, "cart-") {
			err = fmt.Errorf("got %s", body)
		}
		return err
	}
	poll.Within(t, time.Minute, "each class is served", func() error { return errors.Join(ask("public", "public"), ask("internal", "internal")) })
	if ask("public", "internal") == nil {
		t.Error("the public load balancer serves the internal Ingress")
	}
	if err := s.get("/cart"); err != nil || s.balancerOf(t).UID != first.UID {
		t.Errorf("the Gateway of the first installation is disturbed: %v", err)
	}
	for path, want := range map[string]string{"/healthz": "ok", "/readyz": "ok", "/metrics": "meshgw_kubernetes_leader 1"} {
		resp, err := http.Get("http://" + metrics + path)
		if err != nil {
			t.Fatal(err)
		}
		body, _ := io.ReadAll(resp.Body)
		resp.Body.Close()
		if resp.StatusCode != http.StatusOK || !strings.Contains(string(body), want) {
			t.Errorf("%s: got %d %s", path, resp.StatusCode, body)
		}
	}
}
