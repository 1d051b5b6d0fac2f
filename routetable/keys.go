package routetable

import (
	"reflect"
	"slices"
	"strings"
)

// KeySubjects has one row for each key of a route, in the order of the reference. Callers must not change it.
var KeySubjects = []KeySubject{
	{"Name and matching", []RouteKey{
		{"name", "routing.md", NoStep, 0, OverTCP | EnvoyDirect | GRPCApplies, TeamSets},
		{"team", "teams.md", NoStep, 0, 0, TeamSets},
		{"hosts", "routing.md", StepMatch, 4, OverTCP | EnvoyDirect | GRPCApplies, TeamSets},
		{"match", "routing.md", StepMatch, 5, EnvoyDirect | GRPCApplies, TeamSets},
		{"listeners", "routing.md#listeners", StepMatch, 1, OverTCP | GRPCApplies, AreaSets},
		{"precedence", "routing.md#which-route-answers", StepMatch, 6, EnvoyDirect | GRPCApplies, TeamSets},
		{"created", "routing.md#which-route-answers", NoStep, 0, OverTCP | EnvoyDirect | GRPCApplies, TeamSets},
		{
			"encoded_slashes",
			"routing.md#how-paths-are-normalized",
			StepMatch,
			7,
			InPolicy | EnvoyDirect | GRPCIgnores,
			TeamSets,
		},
		{"leading_slashes", "routing.md#how-paths-are-normalized", StepMatch, 8, EnvoyDirect | GRPCIgnores, TeamSets},
		{"ignore_warnings", "reference/warnings.md", NoStep, 0, OverTCP | EnvoyDirect | GRPCApplies, TeamSets},
	}},
	{"Actions", []RouteKey{
		{"upstream", "routing.md", StepAction, 10, OverTCP | EnvoyDirect | GRPCApplies, TeamSets},
		{"split", "canary-rollouts.md#split-traffic-by-weight", StepAction, 9, OverTCP | GRPCApplies, TeamSets},
		{"cell_upstreams", "cells.md", StepAction, 7, NeedsUpstream, TeamSets},
		{"plan_upstreams", "cells.md", StepAction, 8, NeedsUpstream, TeamSets},
		{"by_model", "models.md", StepAction, 8, 0, TeamSets},
		{"redirect", "rewrites.md", StepAction, 3, 0, TeamSets},
		{"respond", "routing.md", StepAction, 4, 0, TeamSets},
		{"files", "static-files.md", StepAction, 1, GRPCIgnores, OperatorSets},
		{"gather", "aggregation.md", StepAction, 6, 0, TeamSets},
		{"rate_limits", "envoy.md", StepAction, 5, 0, OperatorSets},
	}},
	{"HTTPS", []RouteKey{
		{"tls", "https.md", StepMatch, 2, OverTCP | EnvoyDirect | GRPCApplies, AreaSets},
		{"tls_ask", "customer-domains.md", NoStep, 0, GRPCIgnores, AreaSets},
		{"allow_http", "https.md", StepMatch, 3, EnvoyDirect | GRPCApplies, AreaSets},
	}},
	{"Access control", []RouteKey{
		{"allow", "cors-and-ip-lists.md", StepAccess, 3, Guard | OverTCP | InPolicy, TeamSets},
		{"deny", "cors-and-ip-lists.md", StepAccess, 2, Guard | OverTCP | InPolicy, TeamSets},
		{"auth", "authentication.md", StepAccess, 6, Guard | InPolicy, TeamSets},
		{"satisfy", "authentication.md", StepAccess, 7, Guard | InPolicy, TeamSets},
		{"tenants", "authentication.md", StepAccess, 8, Guard | InPolicy, TeamSets},
		{"plans", "sell-an-api.md", StepAccess, 9, Guard, TeamSets},
		{"exempt_from", "routing.md#open-a-part-of-a-protected-path", NoStep, 0, EnvoyDirect | GRPCApplies, TeamSets},
		{"cors", "cors-and-ip-lists.md", StepAccess, 4, GRPCIgnores, TeamSets},
	}},
	{"Limits and overload", []RouteKey{
		{"limits", "limits.md", StepLimits, 1, OverTCP | InPolicy | GRPCIgnores, TeamSets},
		{"max_body", "uploads.md", StepAccess, 5, InPolicy | GRPCIgnores, TeamSets},
		{"priority", "memory.md", StepAccess, 1, OverTCP | EnvoyDirect | GRPCIgnores, TeamSets},
	}},
	{"Changing requests", []RouteKey{
		{"rewrite", "rewrites.md", StepRequest, 3, NeedsUpstream | GRPCIgnores, TeamSets},
		{"request_headers", "rewrites.md", StepRequest, 6, NeedsUpstream | GRPCIgnores, TeamSets},
		{"underscores_in_headers", "rewrites.md", StepRequest, 4, GRPCIgnores, TeamSets},
		{"webdav_destination", "reference/protocols.md", StepRequest, 5, EnvoyDirect | GRPCIgnores, TeamSets},
	}},
	{"Forwarding", []RouteKey{
		{"timeouts", "timeouts.md", StepRequest, 9, NeedsUpstream | OverTCP | InPolicy | GRPCIgnores, TeamSets},
		{"retries", "timeouts.md", StepRequest, 10, NeedsUpstream | InPolicy | GRPCApplies, TeamSets},
		{"buffer_body", "uploads.md", StepRequest, 1, NeedsUpstream | InPolicy | GRPCIgnores, TeamSets},
		{"upgrade", "websocket-and-grpc.md", StepRequest, 2, InPolicy | EnvoyDirect | GRPCIgnores, TeamSets},
		{"mirror", "canary-rollouts.md#mirror-requests", StepRequest, 7, NeedsUpstream | GRPCIgnores, TeamSets},
		{"mirrors", "canary-rollouts.md#mirror-requests", StepRequest, 8, NeedsUpstream | GRPCIgnores, TeamSets},
	}},
	{"Changing and caching responses", []RouteKey{
		{"response_headers", "rewrites.md", StepResponse, 5, EnvoyDirect | GRPCIgnores, TeamSets},
		{"response_cookies", "rewrites.md", StepResponse, 4, GRPCIgnores, TeamSets},
		{"response_location", "rewrites.md", StepResponse, 3, NeedsUpstream | GRPCIgnores, TeamSets},
		{"accel_redirect", "static-files.md", StepResponse, 1, NeedsUpstream | GRPCIgnores, OperatorSets},
		{"compress", "compression.md", StepResponse, 6, InPolicy | GRPCIgnores, TeamSets},
		{"cache", "cache.md", StepAction, 2, NeedsUpstream | InPolicy | GRPCIgnores, TeamSets},
		{"error_pages", "error-pages.md", StepResponse, 2, InPolicy | GRPCIgnores, TeamSets},
	}},
	{"Logging", []RouteKey{
		{"access_log", "observability.md", StepLog, 1, GRPCIgnores, TeamSets},
	}},
}

// A KeySubject is a group of keys that the reference describes together.
type KeySubject struct {
	Title string
	Keys  []RouteKey
}

// A RouteKey describes a top-level key of a route.
type RouteKey struct {
	Name     string
	Guide    string // the page or section that explains the key, relative to docs/
	Step     KeyStep
	Position int // orders the keys of a step as they apply to a request; keys may share a position
	Traits   KeyTraits
	Team     TeamUse
}

// KeyStep is the step of a request under which the status page shows a key.
type KeyStep uint8

// The steps, in the order in which a request passes them.
const (
	NoStep KeyStep = iota // the key acts on no request
	StepMatch
	StepAccess
	StepLimits
	StepAction
	StepRequest
	StepResponse
	StepLog
)

// KeyTraits is a set of facts about a key. A key without traits gets the cautious treatment everywhere: TCP routes
// reject it, a Policy cannot set it, Envoy sends its route through the nodes, and proxyless gRPC clients refuse its
// route.
type KeyTraits uint16

const (
	// Guard means that the key decides who may use the route.
	Guard KeyTraits = 1 << iota
	// NeedsUpstream means that the key has no effect unless the route sends requests to an upstream.
	NeedsUpstream
	// OverTCP means that TCP routes support the key.
	OverTCP
	// InPolicy means that a Kubernetes Policy may set the key. Such a key must not select hosts, paths, listeners,
	// endpoints, a priority or files, and must not repeat a filter of the Gateway API.
	InPolicy
	// EnvoyDirect means that Envoy may serve a route with the key by itself. Either Envoy then behaves like a node, or
	// the key concerns only the nodes, or only requests that Envoy sends to the nodes anyway.
	EnvoyDirect
	// GRPCApplies means that proxyless gRPC clients apply the key, or that it does not concern them.
	GRPCApplies
	// GRPCIgnores means that proxyless gRPC clients may follow a route without applying the key, and that meshgw-xds
	// warns of that. It still refuses the values that are unsafe to ignore, such as a limit that is not a shadow.
	GRPCIgnores
)

// RouteKeys returns the keys that have any of the traits, in the order of the reference.
func RouteKeys(traits KeyTraits) (keys []RouteKey) {
	for _, subject := range KeySubjects {
		for _, key := range subject.Keys {
			if key.Has(traits) {
				keys = append(keys, key)
			}
		}
	}
	return keys
}

// RouteKeyNames is like RouteKeys, but returns only the names.
func RouteKeyNames(traits KeyTraits) (names []string) {
	for _, key := range RouteKeys(traits) {
		names = append(names, key.Name)
	}
	return names
}

// KeysWithout returns the keys that are set in r and have none of the traits. That includes a key without a row.
func (r *Route) KeysWithout(traits KeyTraits) []string {
	return keysExcept("", r, RouteKeyNames(traits)...)
}

// Has reports whether the key has any of the traits.
func (k RouteKey) Has(traits KeyTraits) bool { return k.Traits&traits != 0 }

// IsSet reports whether r has the key.
func (k RouteKey) IsSet(r *Route) bool { return !k.field(r).IsZero() }

// Copy sets the key of dst to its value in src. Both routes then share the value's memory.
func (k RouteKey) Copy(dst, src *Route) { k.field(dst).Set(k.field(src)) }

func (k RouteKey) field(r *Route) reflect.Value {
	return reflect.ValueOf(r).Elem().Field(routeFieldIndex[k.Name])
}

// routeFieldIndex maps each key to the index of its field in Route.
var routeFieldIndex = func() map[string]int {
	index := map[string]int{}
	for field := range reflect.TypeFor[Route]().Fields() {
		index[keyOfField(field)] = field.Index[0]
	}
	return index
}()

// keysExcept returns the keys that are set in object and are not allowed, each after prefix. object may be nil.
func keysExcept[T any](prefix string, object *T, allowed ...string) (keys []string) {
	if object == nil {
		return nil
	}
	for field, value := range reflect.ValueOf(object).Elem().Fields() {
		if key := keyOfField(field); !value.IsZero() && !slices.Contains(allowed, key) {
			keys = append(keys, prefix+key)
		}
	}
	return keys
}

func keyOfField(field reflect.StructField) string {
	key, _, _ := strings.Cut(field.Tag.Get("json"), ",")
	return key
}
