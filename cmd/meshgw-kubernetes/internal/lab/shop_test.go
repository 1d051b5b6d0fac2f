//go:build kubernetes

package lab

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	gateway "sigs.k8s.io/gateway-api/apis/v1"
	"sigs.k8s.io/yaml"

	"github.com/meshgw/meshgw/test/poll"
)

// shop is a namespace with a Gateway, and a Deployment of three pods that a route leads to.
type shop struct {
	namespace  string
	address    string // of the Gateway
	port       int32  // of the nodes for it
	deployment *appsv1.Deployment
	route      *gateway.HTTPRoute
	client     http.Client
}

const clients = 64 // at once

// parse reads an object as people write it.
func parse[T any](tb testing.TB, text string) *T {
	tb.Helper()
	o := new(T)
	if err := yaml.UnmarshalStrict([]byte(text), o); err != nil {
		tb.Fatalf("%v in %s", err, text)
	}
	return o
}

func openShop(tb testing.TB, namespace string) *shop {
	tb.Helper()
	s := &shop{
		namespace: namespace, client: http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: clients}},
		deployment: parse[appsv1.Deployment](tb, `{metadata: {name: cart}, spec: {replicas: 3, selector: {matchLabels: {app: cart}}, template: {metadata: {labels: {app: cart}},
  spec: {containers: [{name: cart, image: echo, env: [{name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}]}]}}}}`),
		route: parse[gateway.HTTPRoute](tb, `{metadata: {name: cart}, spec: {parentRefs: [{name: web}], rules: [{matches: [{path: {value: /cart}}], backendRefs: [{name: cart, port: 80}]}]}}`),
	}
	g := parse[gateway.Gateway](tb, `{metadata: {name: web}, spec: {gatewayClassName: `+className+`, listeners: [{name: http, protocol: HTTP, port: 80}]}}`)
	service := parse[corev1.Service](tb, `{metadata: {name: cart}, spec: {selector: {app: cart}, ports: [{port: 80, targetPort: 3000}]}}`)
	if err := here.objects.Create(tb.Context(), &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: namespace}}); err != nil {
		tb.Fatal(err)
	}
	for _, o := range []client.Object{g, service, s.deployment, s.route} {
		o.SetNamespace(namespace)
		if err := here.objects.Create(tb.Context(), o); err != nil {
			tb.Fatal(err)
		}
	}
	poll.Within(tb, time.Minute, "the Gateway has an address", func() error {
		if err := here.objects.Get(tb.Context(), client.ObjectKeyFromObject(g), g); err != nil {
			return err
		}
		if len(g.Status.Addresses) == 0 {
			return fmt.Errorf("its conditions are %+v", g.Status.Conditions)
		}
		s.address = g.Status.Addresses[0].Value
		return nil
	})
	var services corev1.ServiceList
	if err := here.objects.List(tb.Context(), &services, client.InNamespace("meshgw")); err != nil {
		tb.Fatal(err)
	}
	for _, service := range services.Items {
		if service.Annotations["meshgw.github.io/gateway"] == namespace+"/web" {
			s.port = service.Spec.Ports[0].TargetPort.IntVal
		}
	}
	poll.Within(tb, time.Minute, "the route is served", func() error { return s.get("/cart") })
	return s
}

// get sends a request, and returns an error unless the Deployment has answered it.
func (s *shop) get(path string) error {
	resp, err := s.client.Get("http://" + s.address + path)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	_, _ = io.Copy(io.Discard, resp.Body) // or the connection is not used again
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("got %s: %s", resp.Status, resp.Header.Get("X-Meshgw-Error"))
	}
	return nil
}

// change adds a path to the route, for the same Service.
func (s *shop) change(ctx context.Context, path string) error {
	if err := here.objects.Get(ctx, client.ObjectKeyFromObject(s.route), s.route); err != nil {
		return err
	}
	match := s.route.Spec.Rules[0].Matches[0].DeepCopy()
	match.Path.Value = &path
	s.route.Spec.Rules[0].Matches = append(s.route.Spec.Rules[0].Matches, *match)
	return here.objects.Update(ctx, s.route)
}

// load sends requests at a rate until stop is called, which returns how many were sent, and the errors.
func (s *shop) load(perSecond int) (stop func() (sent int, errs []error)) {
	ctx, cancel := context.WithCancel(context.Background())
	work, failed, done := make(chan struct{}, perSecond), make(chan error, 100), make(chan struct{})
	var sent, busy atomic.Int64
	for range clients {
		busy.Add(1)
		go func() {
			for range work {
				sent.Add(1)
				if err := s.get("/cart"); err != nil {
					select {
					case failed <- err:
					default: // enough of them
					}
				}
			}
			if busy.Add(-1) == 0 {
				close(done)
			}
		}()
	}
	go func() {
		defer close(work)
		begin := time.Now()
		for n := 0; ctx.Err() == nil; time.Sleep(time.Millisecond) {
			for due := int(time.Since(begin).Seconds() * float64(perSecond)); n < due; n++ {
				work <- struct{}{}
			}
		}
	}()
	return func() (int, []error) {
		cancel()
		<-done
		close(failed)
		var errs []error
		for err := range failed {
			errs = append(errs, err)
		}
		return int(sent.Load()), errs
	}
}
