package derive_test

import (
	"reflect"
	"strings"
	"testing"
	"time"

	gateway "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/meshgw/meshgw/routetable"
)

func TestSessionPersistenceIsAppliedOrReported(t *testing.T) {
	t.Parallel()
	for settings, tt := range map[string]struct {
		want    *routetable.Sticky
		warning string
	}{
		`{}`: {want: &routetable.Sticky{}},
		`{sessionName: visit, absoluteTimeout: 1h, cookieConfig: {lifetimeType: Permanent}}`: {want: &routetable.Sticky{Cookie: "visit", Path: "/cart", MaxAge: routetable.Duration(time.Hour)}},
		`{absoluteTimeout: 1h}`: {want: &routetable.Sticky{}, warning: "rules[0].sessionPersistence.absoluteTimeout"},
		`{type: Header}`:        {warning: "rules[0].sessionPersistence.type"},
		`{sessionName: "a b"}`:  {warning: "expected the name of a cookie"},
	} {
		plan := from(t, shop(t, strings.Replace(cartRoute, "backendRefs:", "sessionPersistence: "+settings+", backendRefs:", 1)))
		var got *routetable.Sticky
		if balance := plan.Table.Upstreams[0].Balance; balance != nil {
			got = balance.Sticky
		}
		if !reflect.DeepEqual(got, tt.want) {
			t.Errorf("%s: got %+v, want %+v", settings, got, tt.want)
		}
		wantCondition(t, plan, "cart", "meshgw.github.io/FieldsApplied", tt.warning)
	}
}

func TestABackendWithWeightZeroKeepsItsSessions(t *testing.T) {
	t.Parallel()
	for weight, want := range map[string]int{"1": 2, "0": 0} {
		plan := from(t, shop(t, `{metadata: {name: cart, namespace: shop}, spec: {parentRefs: [{name: web}], rules: [{sessionPersistence: {}, backendRefs: [
  {name: cart, port: 8080, weight: 0, filters: [{type: RequestHeaderModifier, requestHeaderModifier: {remove: [x-new]}}]},
  {name: cart, port: 8080, weight: `+weight+`}]}]}}`))
		split := plan.Table.Routes[0].Split
		if len(split) != want || (want > 0 && (split[0].Weight != 0 || !split[0].KeepSessions)) {
			t.Errorf("beside a backend with weight %s: got %+v", weight, split)
		}
	}
}

// contentType is a request that has only a Content-Type.
type contentType string

func (c contentType) Header(name string) ([]byte, bool) { return []byte(c), name == "content-type" }

func (contentType) Query(string) ([]byte, bool) { return nil, false }

func TestAGRPCRouteAndAnHTTPRouteShareAHost(t *testing.T) {
	t.Parallel()
	for _, hosts := range []string{"[shop.example.com]", `["*.example.com"]`, "[]"} {
		c := shop(t, `{metadata: {name: pages, namespace: shop}, spec: {parentRefs: [{name: web}], hostnames: `+hosts+`,
  rules: [{matches: [{path: {value: /}}], backendRefs: [{name: cart, port: 8080}]}]}}`)
		c.GRPCRoutes = []gateway.GRPCRoute{parse[gateway.GRPCRoute](t, `{metadata: {name: calls, namespace: shop},
  spec: {parentRefs: [{name: web}], hostnames: [shop.example.com], rules: [{backendRefs: [{name: cart, port: 8080}]}]}}`)}
		table, _ := routetable.Compile(from(t, c).Table)
		for kind, want := range map[contentType]string{"application/grpc+proto": "eu.grpc.shop.calls.00", "text/plain": "eu.http.shop.pages.00"} {
			hit, ok := table.Match(&routetable.Request{Listener: "eu.shop.web.80", Method: []byte("POST"), Host: []byte("shop.example.com"), Path: []byte("/a.B/C"), Fields: kind})
			if !ok || hit.Rule.Name != want {
				t.Errorf("%s at %s: got %+v, want %s", kind, hosts, hit.Rule, want)
			}
		}
	}
}
