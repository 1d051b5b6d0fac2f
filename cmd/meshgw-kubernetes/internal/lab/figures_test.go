//go:build kubernetes

package lab

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	gateway "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/meshgw/meshgw/test/poll"
)

// No request fails while all pods of a Deployment are replaced.
func TestRolloutsLoseNoRequest(t *testing.T) {
	s := openShop(t, "rollouts")
	start, stop := time.Now(), s.load(1000)
	for n := range 4 {
		poll.Within(t, time.Minute, "the Deployment is changed", func() error {
			if err := here.objects.Get(t.Context(), client.ObjectKeyFromObject(s.deployment), s.deployment); err != nil {
				return err
			}
			s.deployment.Spec.Template.Annotations = map[string]string{"rollout": fmt.Sprint(n)}
			return here.objects.Update(t.Context(), s.deployment)
		})
		poll.Within(t, 3*time.Minute, "all pods are new", func() error {
			if err := here.objects.Get(t.Context(), client.ObjectKeyFromObject(s.deployment), s.deployment); err != nil {
				return err
			}
			if is := s.deployment.Status; is.ObservedGeneration != s.deployment.Generation || is.UpdatedReplicas != 3 || is.Replicas != 3 || is.ReadyReplicas != 3 {
				return fmt.Errorf("the status is %+v", is)
			}
			return nil
		})
	}
	sent, errs := stop()
	rate := float64(sent) / time.Since(start).Seconds()
	t.Logf("%d of %d requests failed, at %.0f/s", len(errs), sent, rate)
	if rate < 900 {
		t.Error("requests were held up")
	}
	if len(errs) > 0 {
		t.Errorf("such as %v", errs[0])
	}
}

const (
	manyServices = 1000 // each with a route and five endpoints
	perService   = 5
)

// A controller that starts in a large cluster serves all of its routes, and then each change.
func TestManyRoutesAreServed(t *testing.T) { serveManyRoutes(t) }

func BenchmarkManyRoutes(b *testing.B) { serveManyRoutes(b).report(b) }

// delays are the times that a large cluster has taken.
type delays struct {
	start   time.Duration   // from the controller's start until all objects were served
	changes []time.Duration // from each later change until it was served
}

// report gives the delays to a benchmark. The scenarios fill their cluster, so they can run only once in it.
func (d delays) report(b *testing.B) {
	b.Helper()
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(d.start.Seconds(), "s/start")
	b.ReportMetric(slices.Sorted(slices.Values(d.changes))[len(d.changes)/2].Seconds(), "s/median-change")
	b.ReportMetric(slices.Max(d.changes).Seconds(), "s/slowest-change")
	b.Log(cpuTimes(b))
}

func serveManyRoutes(tb testing.TB) delays {
	tb.Helper()
	s := openShop(tb, "large")
	serveEndpoints(tb)
	killControllers(tb)
	all, creating := make([]*discoveryv1.EndpointSlice, manyServices), new(errgroup.Group)
	creating.SetLimit(16)
	for i := range all {
		creating.Go(func() (err error) {
			all[i], err = s.addService(tb, i)
			return err
		})
	}
	if err := creating.Wait(); err != nil {
		tb.Fatal(err)
	}
	start := time.Now()
	if err := here.startController(); err != nil {
		tb.Fatal(err)
	}
	for i := range all {
		poll.Within(tb, time.Minute, "all routes are served", func() error { return s.answers(tb.Context(), i, endpointsOf(i)) })
	}
	started := time.Since(start)
	return delays{start: started, changes: measureChanges(tb, s, all[0])}
}

func killControllers(tb testing.TB) {
	tb.Helper()
	for _, c := range here.copies {
		signal(tb, c.Process, syscall.SIGKILL)
	}
	here.copies = nil
}

// measureChanges changes the endpoint of service 0 again and again, and returns how long each change took.
func measureChanges(tb testing.TB, s *shop, of *discoveryv1.EndpointSlice) []time.Duration {
	tb.Helper()
	var took []time.Duration
	for i := range 20 {
		address := fmt.Sprintf("10.246.255.%d", i+1)
		of.Endpoints = []discoveryv1.Endpoint{{Addresses: []string{address}}}
		if err := here.objects.Update(tb.Context(), of); err != nil {
			tb.Fatal(err)
		}
		took = append(took, poll.Within(tb, time.Minute, "the change holds", func() error { return s.answers(tb.Context(), 0, []string{address}) }))
		time.Sleep(300 * time.Millisecond)
	}
	return took
}

// cpuTimes says what the controller and the nodes have computed so far, which other work on the machine changes little.
func cpuTimes(tb testing.TB) string {
	tb.Helper()
	text := "CPU time:"
	for _, p := range append([]*process{here.copies[0]}, here.nodes...) {
		usage, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", p.Process.Pid))
		if err != nil {
			tb.Fatal(err)
		}
		_, fields, _ := strings.Cut(string(usage), ") ")
		ticks := 0
		for _, field := range strings.Fields(fields)[11:13] { // of the program and of the kernel for it, in 10 ms
			n, err := strconv.Atoi(field)
			if err != nil {
				tb.Fatal(err)
			}
			ticks += n
		}
		text += fmt.Sprintf(" %s %v", p.name, time.Duration(ticks)*10*time.Millisecond)
	}
	return text
}

const endpointNetwork = "10.246.0.0/16"

func endpointsOf(service int) (all []string) {
	for at := service * perService; at < (service+1)*perService; at++ {
		all = append(all, fmt.Sprintf("10.246.%d.%d", at/250, 1+at%250))
	}
	return all
}

// serveEndpoints answers at all addresses of a network with the address.
func serveEndpoints(tb testing.TB) {
	tb.Helper()
	if err := runAll("ip route replace local " + endpointNetwork + " dev lo"); err != nil {
		tb.Fatal(err)
	}
	ln, err := net.Listen("tcp4", ":3000")
	if err != nil {
		tb.Fatal(err)
	}
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, r.Context().Value(http.LocalAddrContextKey))
	})}
	go server.Serve(ln)
	tb.Cleanup(func() { _ = server.Close() })
}

// addService makes a Service with endpoints, and a route to it.
func (s *shop) addService(tb testing.TB, i int) (*discoveryv1.EndpointSlice, error) {
	tb.Helper()
	name := fmt.Sprintf("service-%d", i)
	endpoints := parse[discoveryv1.EndpointSlice](tb, `{addressType: IPv4, ports: [{port: 3000}]}`)
	endpoints.Labels = map[string]string{discoveryv1.LabelServiceName: name}
	for _, address := range endpointsOf(i) {
		endpoints.Endpoints = append(endpoints.Endpoints, discoveryv1.Endpoint{Addresses: []string{address}})
	}
	for _, o := range []client.Object{
		parse[corev1.Service](tb, `{spec: {ports: [{port: 80}]}}`), endpoints,
		parse[gateway.HTTPRoute](tb, `{spec: {parentRefs: [{name: web}], rules: [{matches: [{path: {value: /`+name+`}}], backendRefs: [{name: `+name+`, port: 80}]}]}}`),
	} {
		o.SetNamespace(s.namespace)
		o.SetName(name)
		if err := here.objects.Create(tb.Context(), o); err != nil {
			return nil, err
		}
	}
	return endpoints, nil
}

// answers returns an error unless all nodes send requests for a service to one of the addresses.
func (s *shop) answers(ctx context.Context, service int, addresses []string) error {
	for i := 1; i <= nodes; i++ {
		r, err := http.NewRequestWithContext(ctx, http.MethodGet, fmt.Sprintf("http://%s:%d/service-%d", nodeAt(i), s.port, service), nil)
		if err != nil {
			return err
		}
		resp, err := s.client.Do(r)
		if err != nil {
			return err
		}
		body, err := io.ReadAll(resp.Body)
		_ = resp.Body.Close()
		if err != nil {
			return err
		}
		if address, _, _ := strings.Cut(string(body), ":"); !slices.Contains(addresses, address) {
			return fmt.Errorf("node %d answers %s: %.100s", i, resp.Status, body)
		}
	}
	return nil
}
