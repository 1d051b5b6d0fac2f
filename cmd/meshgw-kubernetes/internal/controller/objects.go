package controller

import (
	"context"
	"errors"
	"fmt"
	"maps"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/rest"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	gateway "sigs.k8s.io/gateway-api/apis/v1"
	gatewayv1beta1 "sigs.k8s.io/gateway-api/apis/v1beta1"

	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/certificates"
	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/derive"
	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/policy"
)

// newScheme returns the scheme with all kinds that the controller reads or writes.
func newScheme() (*runtime.Scheme, error) {
	scheme := runtime.NewScheme()
	return scheme, errors.Join(
		corev1.AddToScheme(scheme),
		discoveryv1.AddToScheme(scheme),
		networkingv1.AddToScheme(scheme),
		gateway.Install(scheme),
		gatewayv1beta1.Install(scheme),
		policy.AddToScheme(scheme),
	)
}

// kinds says which objects are served.
type kinds struct {
	definitions
	ingresses, ingressClasses bool
}

// list returns the optional kinds to watch. It leaves out the kinds that are always watched.
func (k kinds) list() (all []client.Object) {
	for o, isServed := range map[client.Object]bool{
		new(gateway.GatewayClass):          k.gatewayClasses,
		new(gateway.Gateway):               k.gateways,
		new(gateway.ListenerSet):           k.listenerSets,
		new(gateway.HTTPRoute):             k.httpRoutes,
		new(gateway.GRPCRoute):             k.grpcRoutes,
		new(gatewayv1beta1.ReferenceGrant): k.grants,
		new(gateway.TCPRoute):              k.tcpRoutes,
		new(gateway.TLSRoute):              k.tlsRoutes,
		new(gateway.BackendTLSPolicy):      k.tlsPolicies,
		new(policy.Policy):                 k.policies,
		new(networkingv1.Ingress):          k.ingresses,
		new(networkingv1.IngressClass):     k.ingressClasses,
	} {
		if isServed {
			all = append(all, o)
		}
	}
	return all
}

// secrets selects the Secrets that may be needed. These are the TLS Secrets and, if Ingresses or Policies are served, the
// Secrets with passwords.
func (k kinds) secrets() fields.Selector {
	if !k.ingresses && !k.policies {
		return fields.OneTermEqualSelector("type", string(corev1.SecretTypeTLS))
	}
	return fields.AndSelectors(
		fields.OneTermNotEqualSelector("type", "helm.sh/release.v1"),
		fields.OneTermNotEqualSelector("type", string(corev1.SecretTypeServiceAccountToken)),
		fields.OneTermNotEqualSelector("type", string(corev1.SecretTypeDockerConfigJson)),
	)
}

// trimConfigMap removes the parts of a ConfigMap that are never read. The Gateway API reads only certificates, but Ingresses
// can refer to any key of any ConfigMap.
func (k kinds) trimConfigMap(o any) (any, error) {
	c, ok := o.(*corev1.ConfigMap)
	if !ok {
		return o, nil
	}
	c.ManagedFields = nil
	c.BinaryData = nil
	delete(c.Annotations, corev1.LastAppliedConfigAnnotation)
	if !k.ingresses {
		maps.DeleteFunc(c.Data, func(key, _ string) bool { return key != certificates.CAKey })
	}
	return c, nil
}

// watch returns a cache of all objects, which stays up to date until ctx ends. It signals changed after each change.
func watch(
	ctx context.Context,
	config *rest.Config,
	scheme *runtime.Scheme,
	kinds kinds,
	changed chan<- struct{},
) (cache.Cache, error) {
	objects, err := cache.New(config, cache.Options{
		Scheme:           scheme,
		DefaultTransform: cache.TransformStripManagedFields(),
		ByObject: map[client.Object]cache.ByObject{
			new(corev1.Secret):    {Field: kinds.secrets()},
			new(corev1.ConfigMap): {Transform: kinds.trimConfigMap},
		},
	})
	if err != nil {
		return nil, err
	}
	watched := append(
		kinds.list(),
		new(corev1.Service),
		new(discoveryv1.EndpointSlice),
		new(corev1.Secret),
		new(corev1.ConfigMap),
		new(corev1.Namespace),
	)
	for _, kind := range watched {
		informer, err := objects.GetInformer(ctx, kind, cache.BlockUntilSynced(false))
		if err != nil {
			return nil, fmt.Errorf("watch %T: %w", kind, err)
		}
		if _, err := informer.AddEventHandler(toolscache.ResourceEventHandlerFuncs{
			AddFunc:    func(any) { wake(changed) },
			DeleteFunc: func(any) { wake(changed) },
			UpdateFunc: func(old, now any) {
				if !isSameSpec(old, now) {
					wake(changed)
				}
			},
		}); err != nil {
			return nil, fmt.Errorf("watch %T: %w", kind, err)
		}
	}
	return objects, nil
}

// wake signals that a reconciliation is needed.
func wake(changed chan<- struct{}) {
	select {
	case changed <- struct{}{}:
	default: // a signal is already pending
	}
}

// isSameSpec reports whether only the status of an object has changed, usually because this controller wrote it. That cannot
// be determined for kinds that have no generation.
func isSameSpec(old, now any) bool {
	if was, is := old.(*corev1.ConfigMap); is {
		c, isStill := now.(*corev1.ConfigMap)
		return isStill && maps.Equal(was.Data, c.Data) // some programs write annotations every second
	}
	a, isObject := old.(client.Object)
	b, isStill := now.(client.Object)
	return isObject &&
		isStill &&
		a.GetGeneration() == b.GetGeneration() &&
		b.GetGeneration() > 0 &&
		a.GetUID() == b.GetUID() &&
		b.GetDeletionTimestamp().Equal(a.GetDeletionTimestamp()) &&
		maps.Equal(a.GetLabels(), b.GetLabels()) &&
		maps.Equal(a.GetAnnotations(), b.GetAnnotations())
}

// read returns all objects from the cache. The caller must not modify them.
func read(ctx context.Context, objects client.Reader, kinds kinds) (*derive.Cluster, error) {
	var (
		classes    gateway.GatewayClassList
		gateways   gateway.GatewayList
		httpRoutes gateway.HTTPRouteList
		grpcRoutes gateway.GRPCRouteList
		tcpRoutes  gateway.TCPRouteList
		tlsRoutes  gateway.TLSRouteList
		grants     gatewayv1beta1.ReferenceGrantList
		services   corev1.ServiceList
		slices     discoveryv1.EndpointSliceList
		secrets    corev1.SecretList
		configMaps corev1.ConfigMapList
		namespaces corev1.NamespaceList

		listenerSets gateway.ListenerSetList
		tlsPolicies  gateway.BackendTLSPolicyList
		policies     policy.PolicyList
	)
	for list, isServed := range map[client.ObjectList]bool{
		&services:     true,
		&slices:       true,
		&secrets:      true,
		&configMaps:   true,
		&namespaces:   true,
		&classes:      kinds.gatewayClasses,
		&gateways:     kinds.gateways,
		&listenerSets: kinds.listenerSets,
		&httpRoutes:   kinds.httpRoutes,
		&grpcRoutes:   kinds.grpcRoutes,
		&tcpRoutes:    kinds.tcpRoutes,
		&tlsRoutes:    kinds.tlsRoutes,
		&grants:       kinds.grants,
		&tlsPolicies:  kinds.tlsPolicies,
		&policies:     kinds.policies,
	} {
		if !isServed {
			continue
		}
		if err := objects.List(ctx, list, client.UnsafeDisableDeepCopy); err != nil {
			return nil, fmt.Errorf("list %T: %w", list, err)
		}
	}
	return &derive.Cluster{
		Classes:      classes.Items,
		Gateways:     gateways.Items,
		HTTPRoutes:   httpRoutes.Items,
		GRPCRoutes:   grpcRoutes.Items,
		Grants:       grants.Items,
		Services:     services.Items,
		Slices:       slices.Items,
		Secrets:      secrets.Items,
		ConfigMaps:   configMaps.Items,
		Namespaces:   namespaces.Items,
		TCPRoutes:    tcpRoutes.Items,
		TLSRoutes:    tlsRoutes.Items,
		ListenerSets: listenerSets.Items,
		TLSPolicies:  tlsPolicies.Items,
		Policies:     policies.Items,
	}, nil
}
