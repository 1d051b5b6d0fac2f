package ingress

import (
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"

	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/derive"
)

// Unshared reports a Service whose annotation for sharing has no effect. It is not a Note, because ingress-nginx does not
// share Services either.
type Unshared struct {
	derive.Unshared
	// Ingress uses the Service. It is nil for a TCP service and for --default-backend-service.
	Ingress *networkingv1.Ingress
}

// reportUnshared records why a Service is not shared, unless why is nil. user is nil if no Ingress names the Service.
func (b *builder) reportUnshared(user *object, why *derive.Unshared) {
	if why == nil {
		return
	}
	report := Unshared{Unshared: *why}
	if user != nil && user.Name != "" { // a stand-in has no name
		report.Ingress = user.Ingress
	}
	b.unshared[report] = true
}

// usesClusterIP reports whether the requests of a location go to the Service's cluster IP instead of its pods.
func (l *location) usesClusterIP(service *corev1.Service) bool {
	hasClusterIP := service.Spec.ClusterIP != "" && service.Spec.ClusterIP != corev1.ClusterIPNone
	return l.of.isOn("service-upstream", false) && hasClusterIP
}

// canFailOver reports whether the requests of a location may go to the pods of other clusters.
func (b *builder) canFailOver(l *location) bool {
	service := b.services[l.of.Namespace+"/"+l.service.Name]
	if service == nil {
		return false
	}
	port := portOf(service, l)
	return port != nil && b.Shares(service, port) && !l.usesClusterIP(service)
}
