package derive

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/meshgw/meshgw/routetable"
)

// DefaultController is the default of Settings.Controller.
const DefaultController = "meshgw.github.io/gateway"

// Labels of generated Services.
const (
	managedBy       = "app.kubernetes.io/managed-by"
	manager         = "meshgw-kubernetes"
	installationKey = "meshgw.github.io/installation" // absent for DefaultController
)

// ServiceOptions are the fields of a generated Service that the operator chooses. An empty field gets its default when the
// Service is created, and the controller does not change it afterwards.
type ServiceOptions struct {
	// Type defaults to LoadBalancer.
	Type corev1.ServiceType `json:"type,omitempty"`
	// ExternalTrafficPolicy defaults to Local, which keeps the client's address.
	ExternalTrafficPolicy corev1.ServiceExternalTrafficPolicy `json:"externalTrafficPolicy,omitempty"`
	LoadBalancerIP        string                              `json:"loadBalancerIP,omitempty"`
	Annotations           map[string]string                   `json:"annotations,omitempty"`

	// These options apply only to Services of the type LoadBalancer.
	LoadBalancerClass        string   `json:"loadBalancerClass,omitempty"`
	LoadBalancerSourceRanges []string `json:"loadBalancerSourceRanges,omitempty"`
}

// Validate returns the first error. The message begins with the name of the field.
func (o *ServiceOptions) Validate() error {
	known := []corev1.ServiceType{
		"",
		corev1.ServiceTypeLoadBalancer,
		corev1.ServiceTypeNodePort,
		corev1.ServiceTypeClusterIP,
	}
	if !slices.Contains(known, o.Type) {
		return fmt.Errorf("type: expected LoadBalancer, NodePort or ClusterIP, got %q", o.Type)
	}
	p := o.ExternalTrafficPolicy
	if p != "" && p != corev1.ServiceExternalTrafficPolicyLocal && p != corev1.ServiceExternalTrafficPolicyCluster {
		return fmt.Errorf("externalTrafficPolicy: expected Local or Cluster, got %q", p)
	}
	if _, err := netip.ParseAddr(o.LoadBalancerIP); err != nil && o.LoadBalancerIP != "" {
		return fmt.Errorf("loadBalancerIP: expected an IP address, got %q", o.LoadBalancerIP)
	}
	for _, network := range o.LoadBalancerSourceRanges {
		if _, err := netip.ParsePrefix(network); err != nil {
			return fmt.Errorf("loadBalancerSourceRanges: expected a network such as 192.0.2.0/24, got %q", network)
		}
	}
	needsBalancer := o.LoadBalancerClass != "" || len(o.LoadBalancerSourceRanges) > 0
	if needsBalancer && o.Type != "" && o.Type != corev1.ServiceTypeLoadBalancer {
		return fmt.Errorf("type: loadBalancerClass and loadBalancerSourceRanges need LoadBalancer, got %q", o.Type)
	}
	return apivalidation.ValidateAnnotations(o.Annotations, field.NewPath("annotations")).ToAggregate()
}

// installation returns a short name of the controller, or "" for DefaultController. The Helm chart computes it, too.
func (s Settings) installation() string {
	if s.Controller == DefaultController || s.Controller == "" {
		return ""
	}
	return hash(s.Controller)[:8]
}

// OwnName makes an object's name unique to this installation, so that installations can share a namespace.
func (s Settings) OwnName(name string) string {
	return strings.TrimSuffix(name+"-"+s.installation(), "-")
}

// mark sets the labels by which Owns recognizes a Service.
func (s Settings) mark(labels map[string]string) {
	labels[managedBy] = manager
	delete(labels, installationKey)
	if name := s.installation(); name != "" {
		labels[installationKey] = name
	}
}

// Owns reports whether this installation has made a Service, and may change it.
func (s Settings) Owns(service *corev1.Service) bool {
	if service.Labels[managedBy] != manager || service.Labels[installationKey] != s.installation() {
		return false
	}
	if service.Spec.Type == corev1.ServiceTypeExternalName {
		return s.LocalDomain != "" && strings.Contains(service.Spec.ExternalName, "."+s.Namespace+".svc.")
	}
	return service.Namespace == s.Namespace
}

// LoadBalancer returns a Service that leads to the nodes. own takes precedence over s.Service. existing is the Service as
// the cluster has it, or nil.
func (s Settings) LoadBalancer(
	name string,
	ports []corev1.ServicePort,
	own ServiceOptions,
	existing *corev1.Service,
) corev1.Service {
	var old corev1.ServiceSpec
	if existing != nil {
		old = existing.Spec
	}
	out := corev1.Service{
		TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Service"},
		ObjectMeta: metav1.ObjectMeta{
			Name:        name,
			Namespace:   s.Namespace,
			Labels:      map[string]string{},
			Annotations: map[string]string{},
		},
		Spec: corev1.ServiceSpec{
			Type:           cmp.Or(own.Type, s.Service.Type, old.Type, corev1.ServiceTypeLoadBalancer),
			Selector:       s.Nodes,
			Ports:          ports,
			LoadBalancerIP: own.LoadBalancerIP,
			IPFamilyPolicy: cmp.Or(old.IPFamilyPolicy, new(corev1.IPFamilyPolicyPreferDualStack)),
		},
	}
	if out.Spec.Type != corev1.ServiceTypeClusterIP { // the API server rejects the field for that type
		out.Spec.ExternalTrafficPolicy = cmp.Or(
			own.ExternalTrafficPolicy,
			s.Service.ExternalTrafficPolicy,
			old.ExternalTrafficPolicy,
			corev1.ServiceExternalTrafficPolicyLocal,
		)
	}
	if out.Spec.Type == corev1.ServiceTypeLoadBalancer {
		out.Spec.LoadBalancerClass = old.LoadBalancerClass // the API server does not let it be removed
		if class := cmp.Or(own.LoadBalancerClass, s.Service.LoadBalancerClass); class != "" {
			out.Spec.LoadBalancerClass = &class
		}
		out.Spec.LoadBalancerSourceRanges = own.LoadBalancerSourceRanges
		if len(own.LoadBalancerSourceRanges) == 0 {
			out.Spec.LoadBalancerSourceRanges = s.Service.LoadBalancerSourceRanges
		}
	}
	s.mark(out.Labels)
	maps.Copy(out.Annotations, s.Service.Annotations)
	maps.Copy(out.Annotations, own.Annotations)
	return out
}

// WithHTTP3 turns HTTP/3 on for a listener if the settings ask for it and the listener serves HTTPS. It then returns
// ports with a UDP port like tcp, which is the Service's port for that listener.
func (s Settings) WithHTTP3(
	ports []corev1.ServicePort,
	tcp corev1.ServicePort,
	l *routetable.Listener,
) []corev1.ServicePort {
	if !s.HTTP3 || l.TLS == nil || l.IsTCP() {
		return ports
	}
	l.HTTP3 = &routetable.ListenerHTTP3{}
	return append(ports, corev1.ServicePort{
		Name:       tcp.Name + "-udp",
		Protocol:   corev1.ProtocolUDP,
		Port:       tcp.Port,
		TargetPort: tcp.TargetPort,
	})
}

// AddressesOf returns the addresses of a generated Service, which may be nil. Without a load balancer, they are its cluster IPs.
func AddressesOf(service *corev1.Service) (all []corev1.LoadBalancerIngress) {
	if service == nil {
		return nil
	}
	if service.Spec.Type != corev1.ServiceTypeClusterIP && service.Spec.Type != corev1.ServiceTypeNodePort {
		return service.Status.LoadBalancer.Ingress
	}
	for _, ip := range service.Spec.ClusterIPs {
		all = append(all, corev1.LoadBalancerIngress{IP: ip})
	}
	return all
}

// HasAll reports whether a Service has everything that want sets. It may also have fields that other programs have added.
func HasAll(s, want *corev1.Service) bool {
	contains := func(all, some map[string]string) bool {
		for name, value := range some {
			if all[name] != value {
				return false
			}
		}
		return true
	}
	lacksPort := func(w corev1.ServicePort) bool {
		return !slices.ContainsFunc(s.Spec.Ports, func(p corev1.ServicePort) bool {
			return p.Name == w.Name && p.Port == w.Port && p.TargetPort == w.TargetPort
		})
	}
	is := &s.Spec
	w := &want.Spec
	if len(w.LoadBalancerSourceRanges) > 0 && !slices.Equal(is.LoadBalancerSourceRanges, w.LoadBalancerSourceRanges) {
		return false
	}
	return contains(s.Labels, want.Labels) &&
		contains(s.Annotations, want.Annotations) &&
		maps.Equal(is.Selector, w.Selector) &&
		is.Type == w.Type &&
		is.ExternalName == w.ExternalName &&
		!slices.ContainsFunc(w.Ports, lacksPort) &&
		is.LoadBalancerIP == cmp.Or(w.LoadBalancerIP, is.LoadBalancerIP) &&
		is.ExternalTrafficPolicy == cmp.Or(w.ExternalTrafficPolicy, is.ExternalTrafficPolicy)
}
