package derive_test

import (
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/meshgw/meshgw/routetable"

	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/derive"
	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/policy"
)

const (
	serviceShared = "meshgw.github.io/ServiceShared"
	regionalSet   = "eu.shop.cart.8080"
	sharedSet     = "_shared.shop.cart.8080"
)

// annotated gives the Service cart the annotation for sharing.
func annotated(c *derive.Cluster, value string) *derive.Cluster {
	c.Services[0].Annotations = map[string]string{"meshgw.github.io/shared": value}
	return c
}

// sharing is like from, for a controller with --shared-namespaces.
func sharing(t *testing.T, c *derive.Cluster, namespaces ...string) *derive.Plan {
	t.Helper()
	plan := derive.From(c, derive.Settings{
		Controller:       derive.DefaultController,
		Region:           "eu",
		Namespace:        "meshgw",
		SharedNamespaces: namespaces,
	})
	if _, problems := routetable.Compile(plan.Table); len(problems.Errors()) > 0 {
		t.Errorf("the table is not valid: %v", problems)
	}
	return plan
}

func TestSharingNeedsTheAnnotationAndTheNamespace(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		value, namespaces string
		isElsewhere       bool
		set, warning      string
	}{
		{"true", "pay shop", true, sharedSet, ""},
		{"true", "*", true, sharedSet, ""},
		{"true", "shop", false, sharedSet, "False NoOtherCluster: Service shop/cart"},
		{"true", "pay", true, regionalSet, "False NotPermitted: Service shop/cart"},
		{"true", "", true, regionalSet, "False NotPermitted"},
		{"false", "shop", true, regionalSet, ""},
		{"yes", "shop", true, regionalSet, "False Unsupported"},
		{"", "shop", true, regionalSet, "False Unsupported"},
	} {
		t.Run(test.value+" in "+test.namespaces, func(t *testing.T) {
			t.Parallel()
			c := annotated(shop(t, cartRoute), test.value)
			c.RemoteSets = map[string]bool{sharedSet: test.isElsewhere}
			plan := sharing(t, c, strings.Fields(test.namespaces)...)
			if u := plan.Table.Upstreams[0]; u.Name != regionalSet || u.Endpoints[0].URL != "set+http://"+test.set {
				t.Errorf("got the upstream %s with %v, want the set %s", u.Name, u.Endpoints, test.set)
			}
			pods := []string{"10.0.0.1:3000", "10.0.0.2:3000"}
			want := map[string][]string{regionalSet: pods}
			want[test.set] = pods
			if !reflect.DeepEqual(plan.Sets, want) {
				t.Errorf("got the sets %v, want %v", plan.Sets, want)
			}
			wantCondition(t, plan, "cart", serviceShared, test.warning)
			wantCondition(t, plan, "cart", "Accepted", "True")
			wantCondition(t, plan, "cart", "ResolvedRefs", "True")
		})
	}
}

func TestTheFlagOrTheAnnotationAloneChangesNothingInTheMesh(t *testing.T) {
	t.Parallel()
	want := from(t, shop(t, cartRoute))
	if names := slices.Collect(maps.Keys(want.Sets)); !slices.Equal(names, []string{regionalSet}) {
		t.Errorf("got the sets %v without both", names)
	}
	for name, got := range map[string]*derive.Plan{
		"the flag":       sharing(t, shop(t, cartRoute), "*"),
		"the annotation": sharing(t, annotated(shop(t, cartRoute), "true")),
	} {
		if !reflect.DeepEqual(got.Table, want.Table) || !reflect.DeepEqual(got.Sets, want.Sets) {
			t.Errorf("%s: got %+v and %v", name, got.Table, got.Sets)
		}
	}
	wantCondition(t, want, "cart", serviceShared, "")
}

func TestEveryTCPPortIsSharedWithoutARoute(t *testing.T) {
	t.Parallel()
	c := annotated(shop(t), "true")
	c.Services[0].Spec.Ports = parse[[]corev1.ServicePort](t, `[{port: 8080}, {name: a, port: 81}, {name: b, port: 53, protocol: UDP}]`)
	want := map[string][]string{sharedSet: {"10.0.0.1:3000", "10.0.0.2:3000"}, "_shared.shop.cart.81": {}}
	if got := sharing(t, c, "shop").Sets; !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	c.Services[0].Spec.Type = corev1.ServiceTypeExternalName
	if got := sharing(t, c, "shop").Sets; len(got) > 0 {
		t.Errorf("an ExternalName has the sets %v", got)
	}
}

func TestTCPAndTLSRoutesUseTheSharedSet(t *testing.T) {
	t.Parallel()
	for _, listener := range []string{
		`{name: db, port: 5432, protocol: TCP}`,
		`{name: p, port: 443, protocol: TLS, tls: {mode: Passthrough}}`,
		`{name: t, port: 443, protocol: TLS, tls: {certificateRefs: [{name: tls}]}}`,
	} {
		got := describe(sharing(t, annotated(streams(t, listener), "true"), "shop"))
		if !strings.Contains(got, "set+tcp://"+sharedSet) || strings.Contains(got, regionalSet) {
			t.Errorf("%s: got %s", listener, got)
		}
	}
}

func TestASharedServiceIsNeverReachedDirectly(t *testing.T) {
	t.Parallel()
	c := annotated(shop(t, strings.Replace(cartRoute, "port: 8080}", "port: 8080}, {name: ledger, port: 80}", 1)), "true")
	c.Services = append(c.Services, parse[corev1.Service](t, `{metadata: {name: ledger, namespace: shop}, spec: {ports: [{port: 80}]}}`))
	const targets = `cart}, {group: "", kind: Service, name: ledger`
	c.Policies = []policy.Policy{policyFor(t, "near", "Service", targets, `upstream: {failover: {via: direct, regions: [us]}}`)}
	plan := sharing(t, c, "shop")
	cart := plan.Table.Upstreams[0].Failover
	ledger := plan.Table.Upstreams[1].Failover
	if cart.Via != "" || !slices.Equal(cart.Regions, []string{"us"}) || ledger.Via != "direct" {
		t.Errorf("got %+v for the shared Service, and %+v for the other", cart, ledger)
	}
	wantCondition(t, plan, "cart", policyApplied, "failover.via is ignored for the shared Service shop/cart")
}
