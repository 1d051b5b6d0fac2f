package derive

import (
	"cmp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	gateway "sigs.k8s.io/gateway-api/apis/v1"
	gatewayv1beta1 "sigs.k8s.io/gateway-api/apis/v1beta1"

	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/policy"
)

// Cluster holds the objects that were read from a cluster. They must not be modified.
type Cluster struct {
	Classes    []gateway.GatewayClass
	Gateways   []gateway.Gateway
	HTTPRoutes []gateway.HTTPRoute
	GRPCRoutes []gateway.GRPCRoute
	TCPRoutes  []gateway.TCPRoute
	TLSRoutes  []gateway.TLSRoute
	Grants     []gatewayv1beta1.ReferenceGrant // v1beta1, because older clusters have it too
	Services   []corev1.Service
	Slices     []discoveryv1.EndpointSlice
	Secrets    []corev1.Secret
	ConfigMaps []corev1.ConfigMap
	Namespaces []corev1.Namespace

	ListenerSets []gateway.ListenerSet
	TLSPolicies  []gateway.BackendTLSPolicy
	Policies     []policy.Policy

	// RemoteSets has the names of the endpoint sets in which another region has a part. It affects only statuses.
	RemoteSets map[string]bool
}

// index finds objects of a cluster.
type index struct {
	*Cluster
	services   map[string]*corev1.Service // by namespace/name
	slices     map[string][]*discoveryv1.EndpointSlice
	secrets    map[string]*corev1.Secret
	configMaps map[string]*corev1.ConfigMap
}

func newIndex(c *Cluster) index {
	x := index{
		Cluster:    c,
		services:   map[string]*corev1.Service{},
		slices:     map[string][]*discoveryv1.EndpointSlice{},
		secrets:    map[string]*corev1.Secret{},
		configMaps: map[string]*corev1.ConfigMap{},
	}
	for i := range c.Services {
		x.services[key(&c.Services[i])] = &c.Services[i]
	}
	for i := range c.Secrets {
		x.secrets[key(&c.Secrets[i])] = &c.Secrets[i]
	}
	for i := range c.ConfigMaps {
		x.configMaps[key(&c.ConfigMaps[i])] = &c.ConfigMaps[i]
	}
	for i := range c.Slices {
		s := &c.Slices[i]
		service := s.Namespace + "/" + s.Labels[discoveryv1.LabelServiceName]
		x.slices[service] = append(x.slices[service], s)
	}
	return x
}

// mayRefer reports whether objects of a kind in one namespace may refer to an object in another.
func (x *index) mayRefer(fromKind, from, toKind, to, name string) bool {
	group := gateway.GroupName
	if fromKind == policy.Kind {
		group = policy.Group
	}
	return from == to || slices.ContainsFunc(x.Grants, func(g gatewayv1beta1.ReferenceGrant) bool {
		return g.Namespace == to &&
			slices.ContainsFunc(g.Spec.From, func(f gatewayv1beta1.ReferenceGrantFrom) bool {
				return string(f.Group) == group && string(f.Kind) == fromKind && string(f.Namespace) == from
			}) &&
			slices.ContainsFunc(g.Spec.To, func(t gatewayv1beta1.ReferenceGrantTo) bool {
				return t.Group == "" &&
					string(t.Kind) == toKind &&
					string(valueOr(t.Name, gateway.ObjectName(name))) == name
			})
	})
}

func key(o client.Object) string { return o.GetNamespace() + "/" + o.GetName() }

// compareAge orders objects as the Gateway API does: the older first, then by namespace and name.
func compareAge(a, b client.Object) int {
	return cmp.Or(a.GetCreationTimestamp().Compare(b.GetCreationTimestamp().Time), strings.Compare(key(a), key(b)))
}

// valueOr returns what p points to, or otherwise if it is nil.
func valueOr[T any](p *T, otherwise T) T {
	if p == nil {
		return otherwise
	}
	return *p
}
