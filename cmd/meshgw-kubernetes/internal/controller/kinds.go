package controller

import (
	"context"
	"errors"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client/apiutil"
	gateway "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/policy"
)

// rediscoverEvery is how often the controller looks for definitions that were installed later.
const rediscoverEvery = 10 * time.Second

var errNewDefinitions = errors.New("the cluster has new custom resource definitions")

// definitions says which custom resources a cluster has. Each of them is optional.
type definitions struct {
	gatewayClasses, gateways, listenerSets, grants, tlsPolicies, policies bool
	httpRoutes, grpcRoutes, tcpRoutes, tlsRoutes                          bool

	isExperimental bool // the Gateway API is from its experimental channel
}

// findDefinitions asks the API server for its definitions, and also returns the names of the kinds that it lacks.
func findDefinitions(config *rest.Config) (found definitions, missing []string, err error) {
	config = rest.CopyConfig(config)
	config.Timeout = timeout
	connections, err := rest.HTTPClientFor(config)
	if err != nil {
		return found, nil, err
	}
	mapper, err := apiutil.NewDynamicRESTMapper(config, connections)
	if err != nil {
		return found, nil, err
	}
	for _, kind := range []struct {
		group, version, name string
		is                   *bool
	}{
		{gateway.GroupName, "v1", "GatewayClass", &found.gatewayClasses},
		{gateway.GroupName, "v1", "Gateway", &found.gateways},
		{gateway.GroupName, "v1", "HTTPRoute", &found.httpRoutes},
		{gateway.GroupName, "v1", "GRPCRoute", &found.grpcRoutes},
		{gateway.GroupName, "v1", "TCPRoute", &found.tcpRoutes},
		{gateway.GroupName, "v1", "TLSRoute", &found.tlsRoutes},
		{gateway.GroupName, "v1beta1", "ReferenceGrant", &found.grants},
		{gateway.GroupName, "v1", "ListenerSet", &found.listenerSets},
		{gateway.GroupName, "v1", "BackendTLSPolicy", &found.tlsPolicies},
		{policy.Group, policy.Version, policy.Kind, &found.policies},
		{"gateway.networking.x-k8s.io", "v1alpha1", "XBackendTrafficPolicy", &found.isExperimental},
	} {
		switch _, err := mapper.RESTMapping(schema.GroupKind{Group: kind.group, Kind: kind.name}, kind.version); {
		case err == nil:
			*kind.is = true
		case !meta.IsNoMatchError(err):
			return found, nil, err
		case kind.is != &found.isExperimental:
			missing = append(missing, kind.name)
		}
	}
	return found, missing, nil
}

// awaitDefinitions returns errNewDefinitions as soon as the cluster has one of the missing kinds, or nil when ctx ends.
// A definition that disappears changes nothing: its objects are deleted before it, and an API server that is starting may
// not list it yet.
func awaitDefinitions(ctx context.Context, config *rest.Config, missing []string) error {
	for len(missing) > 0 {
		pause(ctx, rediscoverEvery, nil)
		if ctx.Err() != nil {
			break
		}
		_, now, err := findDefinitions(config)
		if err == nil && slices.ContainsFunc(missing, func(kind string) bool { return !slices.Contains(now, kind) }) {
			return errNewDefinitions
		}
	}
	return nil
}
