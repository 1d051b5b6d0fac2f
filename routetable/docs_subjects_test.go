package routetable_test

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/routetable"
)

// A subject is a group of keys that the reference describes together.
type subject struct {
	title string // empty if the block has only this group
	keys  string // separated by spaces
}

// subjects returns the order of the keys in the reference, by type. The fields of a type cannot be reordered, because
// the digest of a table depends on their order. Other types are described in the order of their fields.
func subjects() map[string][]subject {
	return map[string][]subject{
		"Route": routeSubjects(),
		"Upstream": {
			{"Name and endpoints", "name team endpoints protocol on_demand ignore_warnings"},
			{"Load balancing and regions", "balance failover"},
			{"Health", "health_check circuit_breaker outlier"},
			{"Requests", "timeouts retries host_header credentials"},
			{"Connections", "tls max_connections max_pending keepalive proxy_protocol tcp_keepalive"},
		},
		"Limit": {
			{"Name and amount", "name team rate burst concurrency key count ignore_warnings"},
			{"Enforcement", "scope wait when_isolated shadow x_ratelimit_headers"},
			{"Rates for plans and tenants", "plan_rates plan_overage credits tenant_rates"},
			{"Tokens and other costs", "cost weights reserve_max_tokens reserve_output_tokens include_usage"},
			{"Calls from Envoy", "descriptor"},
		},
		"HealthCheck": {{keys: "path host headers statuses grpc send expect port tls interval fast_interval timeout unhealthy_after healthy_after strict"}},
		"JWT":         {{keys: "jwks secret algorithms issuer audience ca discovery_url additional_types require allow_unverified_email tenant_claim resource_metadata"}},
		"ListenerTLS": {{keys: "certificates host_certificates auto client_ca host_client_cas client_cert_required any_client_cert client_crl host_client_crls separate_hosts alpn"}},
		"Redirect":    {{keys: "scheme host port path path_prefix path_template path_format query status allow_loop"}},
		"Rewrite":     {{keys: "path path_prefix path_template path_format query host"}},
		"Sticky":      {{keys: "cookie domain path max_age same_site header"}},
	}
}

func routeSubjects() (all []subject) {
	for _, s := range routetable.KeySubjects {
		var names []string
		for _, key := range s.Keys {
			names = append(names, key.Name)
		}
		all = append(all, subject{s.Title, strings.Join(names, " ")})
	}
	return all
}

// fieldsIn returns the fields of typ that belong to the subject, in its order.
func (s subject) fieldsIn(typ reflect.Type) (fields []reflect.StructField) {
	for key := range strings.FieldsSeq(s.keys) {
		for f := range typ.Fields() {
			if keyOf(f) == key {
				fields = append(fields, f)
			}
		}
	}
	return fields
}

// orderedFields returns the fields of typ in the order of the reference.
func orderedFields(typ reflect.Type) (fields []reflect.StructField) {
	groups := subjects()[typ.Name()]
	if groups == nil {
		return slices.Collect(typ.Fields())
	}
	for _, s := range groups {
		fields = append(fields, s.fieldsIn(typ)...)
	}
	return fields
}

func TestTheReferencePutsEveryKeyUnderOneSubject(t *testing.T) {
	t.Parallel()
	for _, b := range allBlocks() {
		if b.typ == reflect.TypeFor[routetable.Route]() {
			continue // TestEveryKeyOfARouteHasOneRow checks its keys
		}
		listed := map[string]int{}
		for _, f := range orderedFields(b.typ) {
			listed[f.Name]++
		}
		for f := range b.typ.Fields() {
			if listed[f.Name] != 1 {
				t.Errorf("subjects in docs_subjects_test.go lists the key %s of %s %d times, want once", keyOf(f), b.typ.Name(), listed[f.Name])
			}
		}
	}
}
