package derive

import (
	"fmt"
	"slices"
	"strconv"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
)

// An endpoint set has a part for each region. Clusters therefore share a Service by writing its pods to a set whose name
// has no region. Their routes, upstreams, listeners and secrets keep their regional names and their single owners.

// AllNamespaces is the entry of Settings.SharedNamespaces that lists every namespace.
const AllNamespaces = "*"

const (
	sharedKey    = "meshgw.github.io/shared" // an annotation of Services
	sharedPrefix = "_shared"                 // replaces the region in the name of a shared set
)

// The reasons of an Unshared.
const (
	ReasonNotPermitted   = "NotPermitted"
	ReasonNoOtherCluster = "NoOtherCluster"
	ReasonUnsupported    = "Unsupported"
)

// Unshared says why the annotation that shares a Service has no effect.
type Unshared struct{ Reason, Message string }

func unshared(service *corev1.Service, reason, why string) *Unshared {
	return &Unshared{reason, fmt.Sprintf("Service %s does not fail over to other clusters: %s", key(service), why)}
}

// asksToShare reports whether a Service has the annotation, with any value except "false".
func asksToShare(service *corev1.Service) bool {
	value, isSet := service.Annotations[sharedKey]
	return isSet && value != "false"
}

// Shares reports whether this cluster shares a port of a Service with other clusters.
func (s Settings) Shares(service *corev1.Service, port *corev1.ServicePort) bool {
	return asksToShare(service) && s.refusalToShare(service, port) == nil
}

// refusalToShare returns why this cluster does not share a port of an annotated Service, or nil if it does.
func (s Settings) refusalToShare(service *corev1.Service, port *corev1.ServicePort) *Unshared {
	isListed := slices.Contains(s.SharedNamespaces, service.Namespace) ||
		slices.Contains(s.SharedNamespaces, AllNamespaces)
	switch value := service.Annotations[sharedKey]; {
	case value != "true":
		why := fmt.Sprintf(`the annotation %s must be "true" or "false", got %.40q`, sharedKey, value)
		return unshared(service, ReasonUnsupported, why)
	case service.Spec.Type == corev1.ServiceTypeExternalName:
		return unshared(service, ReasonUnsupported, "an ExternalName has no pods to share")
	case !IsTCP(port):
		return unshared(service, ReasonUnsupported, "only TCP ports can be shared")
	case !isListed:
		why := "the controller's --shared-namespaces does not list " + service.Namespace
		return unshared(service, ReasonNotPermitted, why)
	}
	return nil
}

// WhyUnshared returns why requests for a port of an annotated Service stay in this cluster. It returns nil if they can
// fail over, or if the Service does not ask for that. For an ExternalName, port may be nil. remoteSets is as in Cluster.
func (s Settings) WhyUnshared(service *corev1.Service, port *corev1.ServicePort, remoteSets map[string]bool) *Unshared {
	if !asksToShare(service) {
		return nil
	}
	if why := s.refusalToShare(service, port); why != nil {
		return why
	}
	if !remoteSets[s.setOf(service, port)] {
		return unshared(service, ReasonNoOtherCluster, fmt.Sprintf("no other cluster shares its port %d", port.Port))
	}
	return nil
}

// UnsharedByClusterIP is like WhyUnshared, for an Ingress that sends its requests to the Service's cluster IP.
func UnsharedByClusterIP(service *corev1.Service) *Unshared {
	if !asksToShare(service) {
		return nil
	}
	return unshared(service, ReasonUnsupported, "service-upstream sends the requests to its cluster IP")
}

// setOf returns the endpoint set that upstreams use for a port of a Service.
func (s Settings) setOf(service *corev1.Service, port *corev1.ServicePort) string {
	if s.Shares(service, port) {
		return portName(sharedPrefix, service, port)
	}
	return portName(s.Region, service, port)
}

// portName returns the name of a mesh object for a port of a Service.
func portName(prefix string, service *corev1.Service, port *corev1.ServicePort) string {
	return TableName(prefix, service.Namespace, service.Name, strconv.Itoa(int(port.Port)))
}

// AddEndpoints adds the pods behind a port of a Service to a plan, and returns the set that upstreams use. A shared
// Service also gets its regional set, because route files may refer to it.
func (s Settings) AddEndpoints(
	to *Plan,
	service *corev1.Service,
	port *corev1.ServicePort,
	in []*discoveryv1.EndpointSlice,
) (set string) {
	addresses := Addresses(service, in, port.Name)
	set = s.setOf(service, port)
	to.AddSet(service.Namespace, portName(s.Region, service, port), addresses)
	to.AddSet(service.Namespace, set, addresses)
	return set
}

// addSharedSets adds the sets of all shared Services. Other clusters use them even if no route of this cluster does.
func (b *builder) addSharedSets() {
	for i := range b.Services {
		service := &b.Services[i]
		for j := range service.Spec.Ports {
			if port := &service.Spec.Ports[j]; b.Shares(service, port) {
				addresses := Addresses(service, b.slices[key(service)], port.Name)
				b.plan.AddSet(service.Namespace, b.setOf(service, port), addresses)
			}
		}
	}
}
