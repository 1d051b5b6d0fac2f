package derive

import (
	"fmt"
	"maps"
	"slices"
	"strconv"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/validation"
	gateway "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/meshgw/meshgw/routetable"
)

const (
	firstPort = 20000 // of those that nodes open for Gateways: their pods may bind none below 1024

	managedBy    = "app.kubernetes.io/managed-by" // a label
	manager      = "meshgw-kubernetes"
	gatewayOfKey = "meshgw.github.io/gateway" // an annotation
)

// Owns reports whether this program has made a Service, and may change it.
func (s Settings) Owns(service *corev1.Service) bool {
	return service.Labels[managedBy] == manager && (service.Namespace == s.Namespace || s.LocalDomain != "" && service.Spec.Type == corev1.ServiceTypeExternalName)
}

// usedPorts returns the ports of the nodes that belong to Gateways.
func (b *builder) usedPorts() map[int32]bool {
	used := map[int32]bool{}
	for i := range b.Services {
		if s := &b.Services[i]; s.Namespace == b.Namespace && b.Owns(s) {
			for _, p := range s.Spec.Ports {
				used[p.TargetPort.IntVal] = true
			}
		}
	}
	return used
}

// openPorts adds a listener of the table for each port of a Gateway, and the Service that leads there. That also
// remembers which port of the nodes is whose.
func (b *builder) openPorts(g *ourGateway, used map[int32]bool) {
	var ports []corev1.ServicePort
	opened := map[gateway.PortNumber]int{} // index in Table.Listeners
	for _, l := range g.listeners {
		if !l.isServed() {
			continue
		}
		i, isOpen := opened[l.Port]
		if !isOpen {
			target := targetOf(g.service, l.Port, used)
			ports = append(ports, corev1.ServicePort{Name: fmt.Sprintf("port-%d", l.Port), Protocol: corev1.ProtocolTCP, Port: l.Port, TargetPort: intstr.FromInt32(target)})
			i, opened[l.Port] = len(b.plan.Table.Listeners), len(b.plan.Table.Listeners)
			b.plan.Table.Listeners = append(b.plan.Table.Listeners, routetable.Listener{
				Name: TableName(b.Region, g.Namespace, g.Name, strconv.Itoa(int(l.Port))), Address: fmt.Sprintf(":%d", target), Region: b.Region,
			})
		}
		l.port = b.plan.Table.Listeners[i].Name
		b.byPort[l.port] = g
		l.needs = []string{"listener/" + l.port}
		if l.Protocol == gateway.HTTPSProtocolType {
			b.addCertificates(l, &b.plan.Table.Listeners[i])
		}
	}
	for at, i := range opened {
		g.ports[at].limitHosts(&b.plan.Table.Listeners[i])
	}
	if len(ports) == 0 {
		return
	}
	balancer := b.serviceOf(g, ports)
	b.plan.Services = append(b.plan.Services, balancer)
	if b.LocalDomain != "" && g.Namespace != b.Namespace {
		b.plan.Services = append(b.plan.Services, b.localService(g, &balancer))
	}
}

// serviceOf returns the load balancer of a Gateway.
func (b *builder) serviceOf(g *ourGateway, ports []corev1.ServicePort) corev1.Service {
	s := LoadBalancer(b.Settings, serviceName(g.Namespace, g.Name), ports)
	s.Spec.LoadBalancerIP = wantedAddress(g.Gateway)
	if i := g.Spec.Infrastructure; i != nil { // such as what a cloud wants to know of its load balancer
		for name, value := range i.Labels {
			s.Labels[string(name)] = string(value)
		}
		for name, value := range i.Annotations {
			s.Annotations[string(name)] = string(value)
		}
	}
	s.Labels[managedBy], s.Annotations[gatewayOfKey] = manager, key(g)
	if len(validation.IsValidLabelValue(g.Name)) == 0 {
		s.Labels[gateway.GatewayNameLabelKey] = g.Name
	}
	return s
}

// localService returns another name of a Gateway's load balancer, in the Gateway's namespace. It is NAME-CLASS, as the
// Gateway API recommends, unless that is taken or no name of a Service.
func (b *builder) localService(g *ourGateway, balancer *corev1.Service) corev1.Service {
	s := corev1.Service{
		TypeMeta: balancer.TypeMeta,
		ObjectMeta: metav1.ObjectMeta{
			Name: g.Name + "-" + string(g.Spec.GatewayClassName), Namespace: g.Namespace, Labels: balancer.Labels, Annotations: balancer.Annotations,
			OwnerReferences: []metav1.OwnerReference{{APIVersion: gateway.GroupVersion.String(), Kind: "Gateway", Name: g.Name, UID: g.UID}},
		},
		Spec: corev1.ServiceSpec{Type: corev1.ServiceTypeExternalName, ExternalName: balancer.Name + "." + b.Namespace + ".svc." + b.LocalDomain},
	}
	other := b.services[key(&s)]
	if len(validation.IsDNS1035Label(s.Name)) > 0 || other != nil && (!b.Owns(other) || other.Annotations[gatewayOfKey] != key(g)) {
		s.Name = balancer.Name
	}
	return s
}

// LoadBalancer returns a Service that leads to the nodes.
func LoadBalancer(to Settings, name string, ports []corev1.ServicePort) corev1.Service {
	family := corev1.IPFamilyPolicyPreferDualStack
	return corev1.Service{
		TypeMeta:   metav1.TypeMeta{APIVersion: "v1", Kind: "Service"},
		ObjectMeta: metav1.ObjectMeta{Name: name, Namespace: to.Namespace, Labels: map[string]string{managedBy: manager}, Annotations: map[string]string{}},
		Spec: corev1.ServiceSpec{
			Type: corev1.ServiceTypeLoadBalancer, Selector: to.Nodes, Ports: ports, IPFamilyPolicy: &family,
			ExternalTrafficPolicy: corev1.ServiceExternalTrafficPolicyLocal, // keeps the client's address
		},
	}
}

// targetOf returns the port of the nodes for a port of a Gateway: that of its Service, or a free one.
func targetOf(service *corev1.Service, port gateway.PortNumber, used map[int32]bool) int32 {
	if service != nil {
		for _, p := range service.Spec.Ports {
			if p.Port == port && p.TargetPort.IntVal >= firstPort {
				return p.TargetPort.IntVal
			}
		}
	}
	free := int32(firstPort)
	for used[free] {
		free++
	}
	used[free] = true
	return free
}

// HasAll reports whether a Service has the ports, labels and annotations of another one.
func HasAll(s, want *corev1.Service) bool {
	contains := func(all, some map[string]string) bool {
		for name, value := range some {
			if all[name] != value {
				return false
			}
		}
		return true
	}
	return contains(s.Labels, want.Labels) && contains(s.Annotations, want.Annotations) && maps.Equal(s.Spec.Selector, want.Spec.Selector) &&
		s.Spec.LoadBalancerIP == want.Spec.LoadBalancerIP && s.Spec.ExternalName == want.Spec.ExternalName &&
		slices.EqualFunc(s.Spec.Ports, want.Spec.Ports, func(a, b corev1.ServicePort) bool {
			return a.Name == b.Name && a.Port == b.Port && a.TargetPort == b.TargetPort
		})
}
