//go:build kubernetes

package lab

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/test/poll"
)

const manyIngresses = 3000 // each with a host and a Service

// An Ingress of ingress-nginx is served, gets an address, and tells what is not translated.
func TestAnIngressIsServed(t *testing.T) {
	s := openShop(t, "ingress")
	ing := parse[networkingv1.Ingress](t, `{metadata: {name: cart, annotations: {nginx.ingress.kubernetes.io/proxy-cookie-path: / /app}}, spec: {ingressClassName: nginx,
  rules: [{host: cart.example.com, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: cart, port: {number: 80}}}}]}}]}}`)
	ing.Namespace = s.namespace
	if err := here.objects.Create(t.Context(), ing); err != nil {
		t.Fatal(err)
	}
	poll.Within(t, time.Minute, "the Ingress has an address, and answers there", func() error {
		if err := here.objects.Get(t.Context(), client.ObjectKeyFromObject(ing), ing); err != nil {
			return err
		}
		if len(ing.Status.LoadBalancer.Ingress) == 0 {
			return errors.New("it has none")
		}
		body, err := s.askHost(t.Context(), ing.Status.LoadBalancer.Ingress[0].IP+":80", "cart.example.com")
		if err == nil && !strings.Contains(body, "cart-") {
			err = fmt.Errorf("got %s", body)
		}
		return err
	})
	poll.Within(t, time.Minute, "an event tells what is different", func() error {
		var events corev1.EventList
		if err := here.objects.List(t.Context(), &events, client.InNamespace(s.namespace)); err != nil {
			return err
		}
		for _, e := range events.Items {
			if e.InvolvedObject.UID == ing.UID && strings.HasPrefix(e.Message, "proxy-cookie-path: ") {
				return nil
			}
		}
		return fmt.Errorf("got %d others", len(events.Items))
	})
}

// A controller that starts soon has the nodes serve thousands of Ingresses, and then one more.
func TestManyIngressesAreServed(t *testing.T) { serveManyIngresses(t) }

func BenchmarkManyIngresses(b *testing.B) { serveManyIngresses(b).report(b) }

func serveManyIngresses(tb testing.TB) delays {
	tb.Helper()
	s := openShop(tb, "ingresses")
	serveEndpoints(tb)
	killControllers(tb)
	creating := new(errgroup.Group)
	creating.SetLimit(32)
	for i := range manyIngresses {
		creating.Go(func() error { return s.addIngress(tb, i) })
	}
	if err := creating.Wait(); err != nil {
		tb.Fatal(err)
	}
	start := time.Now()
	if err := here.startController(); err != nil {
		tb.Fatal(err)
	}
	for _, i := range []int{0, manyIngresses - 1} {
		poll.Within(tb, time.Minute, "the first and the last Ingress are served", func() error { return s.answersIngress(tb.Context(), i) })
	}
	started := time.Since(start)
	// The requests for all hosts take seconds themselves, so they are not timed. None of them gets a second attempt.
	for i := range manyIngresses {
		if err := s.answersIngress(tb.Context(), i); err != nil {
			tb.Fatalf("Ingress %d is not served yet: %v", i, err)
		}
	}
	started = max(started, lastTableChange(tb).Sub(start))
	var took []time.Duration
	for i := manyIngresses; i < manyIngresses+10; i++ {
		if err := s.addIngress(tb, i); err != nil {
			tb.Fatal(err)
		}
		took = append(took, poll.Within(tb, time.Minute, "one more is served", func() error { return s.answersIngress(tb.Context(), i) }))
	}
	return delays{start: started, changes: took}
}

// lastTableChange returns the latest time at which a node began to serve its route table.
func lastTableChange(tb testing.TB) (last time.Time) {
	tb.Helper()
	for node := 1; node <= nodes; node++ {
		admin, err := api.New(nodeAt(node)+":9901", operatorToken, nil)
		if err != nil {
			tb.Fatal(err)
		}
		status, err := admin.Status(tb.Context())
		if err != nil {
			tb.Fatal(err)
		}
		if status.Routes.AppliedAt.After(last) {
			last = status.Routes.AppliedAt
		}
	}
	return last
}

// addIngress makes an Ingress for a host, and its Service with an endpoint.
func (s *shop) addIngress(tb testing.TB, i int) error {
	tb.Helper()
	name := fmt.Sprintf("service-%d", i)
	endpoints := parse[discoveryv1.EndpointSlice](tb, `{addressType: IPv4, ports: [{port: 3000}]}`)
	endpoints.Labels = map[string]string{discoveryv1.LabelServiceName: name}
	endpoints.Endpoints = []discoveryv1.Endpoint{{Addresses: []string{addressOf(i)}}}
	for _, o := range []client.Object{
		parse[corev1.Service](tb, `{spec: {ports: [{port: 80}]}}`), endpoints,
		parse[networkingv1.Ingress](tb, `{metadata: {annotations: {nginx.ingress.kubernetes.io/proxy-body-size: 8m, nginx.ingress.kubernetes.io/proxy-read-timeout: "120"}}, spec: {ingressClassName: nginx,
  rules: [{host: `+name+`.example.com, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: `+name+`, port: {number: 80}}}}]}}]}}`),
	} {
		o.SetNamespace(s.namespace)
		o.SetName(name)
		if err := here.objects.Create(tb.Context(), o); err != nil {
			return err
		}
	}
	return nil
}

func addressOf(ingress int) string { return fmt.Sprintf("10.246.%d.%d", ingress/250, 1+ingress%250) }

// answersIngress returns an error unless all nodes send requests for a host to its endpoint.
func (s *shop) answersIngress(ctx context.Context, i int) error {
	for node := 1; node <= nodes; node++ {
		body, err := s.askHost(ctx, nodeAt(node)+":19080", fmt.Sprintf("service-%d.example.com", i))
		if err != nil {
			return err
		}
		if address, _, _ := strings.Cut(body, ":"); address != addressOf(i) {
			return fmt.Errorf("node %d answers %.100s", node, body)
		}
	}
	return nil
}

// askHost returns what an address answers for a host.
func (s *shop) askHost(ctx context.Context, address, host string) (string, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address+"/", nil)
	if err != nil {
		return "", err
	}
	r.Host = host
	resp, err := s.client.Do(r)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	return string(body), err
}
