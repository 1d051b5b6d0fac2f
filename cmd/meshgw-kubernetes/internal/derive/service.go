package derive

import (
	"fmt"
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
	firstPort = 20000 // the lowest port that nodes open for Gateways; their pods cannot bind ports below 1024

	gatewayOfKey = "meshgw.github.io/gateway" // an annotation
)

// Keeps reports whether a Service belongs to a Gateway that still exists. Such a Service stays even if it is not in
// Services, because a cloud gives a new load balancer another address.
func (p *Plan) Keeps(s *corev1.Service) bool {
	of := s.Annotations[gatewayOfKey]
	hasSameGateway := func(o corev1.Service) bool { return o.Annotations[gatewayOfKey] == of }
	isRenamed := s.Spec.Type == corev1.ServiceTypeExternalName && slices.ContainsFunc(p.Services, hasSameGateway)
	return p.kept[of] && !isRenamed
}

// IsOfGateway reports whether a Service was generated for a Gateway.
func IsOfGateway(s *corev1.Service) bool { return s.Annotations[gatewayOfKey] != "" }

// keepServices finds the Gateways that keep their Services. A Gateway loses its Service only if another controller now
// serves it.
func (b *builder) keepServices() {
	isForeign := map[string]bool{}
	for i := range b.Classes {
		isForeign[b.Classes[i].Name] = b.Classes[i].Spec.ControllerName != b.plan.controller
	}
	b.plan.kept = map[string]bool{}
	for i := range b.Gateways {
		b.plan.kept[key(&b.Gateways[i])] = !isForeign[string(b.Gateways[i].Spec.GatewayClassName)]
	}
}

// UsedPorts returns the ports of the nodes to which the generated Services in a list lead.
func (s Settings) UsedPorts(all []corev1.Service) map[int32]bool {
	used := map[int32]bool{}
	for i := range all {
		if service := &all[i]; service.Namespace == s.Namespace && s.Owns(service) {
			for _, p := range service.Spec.Ports {
				used[p.TargetPort.IntVal] = true
			}
		}
	}
	return used
}

// openPorts adds a listener of the table for each port of a Gateway, and the Service that leads to these listeners. The
// Service also records which port on the nodes belongs to the Gateway.
func (b *builder) openPorts(g *ourGateway, used map[int32]bool) {
	var ports []corev1.ServicePort
	addPort := func(port gateway.PortNumber, target int32) {
		if !slices.ContainsFunc(ports, func(p corev1.ServicePort) bool { return p.Port == port }) {
			ports = append(ports, corev1.ServicePort{
				Name:       fmt.Sprintf("port-%d", port),
				Protocol:   corev1.ProtocolTCP,
				Port:       port,
				TargetPort: intstr.FromInt32(target),
			})
		}
	}
	opened := map[gateway.PortNumber]int{} // index in Table.Listeners
	for _, l := range g.listeners {
		if !l.isServed() {
			// A port that was open stays at the load balancer, with its node port, while the listener is broken.
			if target := knownTarget(g.service, l.Port); target != 0 {
				addPort(l.Port, target)
			}
			continue
		}
		i, isOpen := opened[l.Port]
		if !isOpen {
			target := b.plan.TargetOf(g.service, l.Port, used)
			addPort(l.Port, target)
			i = len(b.plan.Table.Listeners)
			opened[l.Port] = len(b.plan.Table.Listeners)
			b.plan.Table.Listeners = append(b.plan.Table.Listeners, routetable.Listener{
				Name:     TableName(b.Region, g.Namespace, g.Name, strconv.Itoa(int(l.Port))),
				Address:  fmt.Sprintf(":%d", target),
				Region:   b.Region,
				Protocol: TCP,
			})
		}
		l.port = b.plan.Table.Listeners[i].Name
		b.plan.owners["listener/"+l.port] = g.Namespace
		l.needs = []string{"listener/" + l.port}
		if l.mode().isHTTP() {
			b.plan.Table.Listeners[i].Protocol = ""
		}
		if l.mode().endsTLS() {
			b.addCertificates(l, &b.plan.Table.Listeners[i])
		}
		if l.host != "" {
			claim := Claim{Namespace: l.of.GetNamespace(), Host: l.host, Others: l.names}
			l.needs = append(l.needs, b.plan.AddClaim(l.port, claim))
		}
	}
	for at, i := range opened {
		g.ports[at].limitHosts(&b.plan.Table.Listeners[i])
	}
	for _, tcp := range slices.Clone(ports) {
		if i, isOpen := opened[tcp.Port]; isOpen {
			ports = b.WithHTTP3(ports, tcp, &b.plan.Table.Listeners[i])
		}
	}
	if len(opened) == 0 {
		return // an existing Service stays as it is; see Keeps
	}
	balancer := b.serviceOf(g, ports)
	b.plan.Services = append(b.plan.Services, balancer)
	if b.LocalDomain != "" && g.Namespace != b.Namespace {
		b.plan.Services = append(b.plan.Services, b.localService(g, &balancer))
	}
}

// serviceOf returns the load balancer of a Gateway.
func (b *builder) serviceOf(g *ourGateway, ports []corev1.ServicePort) corev1.Service {
	options := ServiceOptions{LoadBalancerIP: wantedAddress(g.Gateway)}
	s := b.LoadBalancer(serviceName(g.Namespace, g.Name), ports, options, g.service)
	// The infrastructure may hold a cloud provider's settings for the load balancer.
	if i := g.Spec.Infrastructure; i != nil {
		for name, value := range i.Labels {
			s.Labels[string(name)] = string(value)
		}
		for name, value := range i.Annotations {
			s.Annotations[string(name)] = string(value)
		}
	}
	b.mark(s.Labels)
	s.Annotations[gatewayOfKey] = key(g)
	if len(validation.IsValidLabelValue(g.Name)) == 0 {
		s.Labels[gateway.GatewayNameLabelKey] = g.Name
	}
	return s
}

// localService returns an alias of a Gateway's load balancer in the Gateway's namespace. Its name is NAME-CLASS, as the
// Gateway API recommends, unless that name is taken or is not a valid Service name.
func (b *builder) localService(g *ourGateway, balancer *corev1.Service) corev1.Service {
	s := corev1.Service{
		TypeMeta: balancer.TypeMeta,
		ObjectMeta: metav1.ObjectMeta{
			Name:        g.Name + "-" + string(g.Spec.GatewayClassName),
			Namespace:   g.Namespace,
			Labels:      balancer.Labels,
			Annotations: balancer.Annotations,
			OwnerReferences: []metav1.OwnerReference{{
				APIVersion: gateway.GroupVersion.String(),
				Kind:       "Gateway",
				Name:       g.Name,
				UID:        g.UID,
			}},
		},
		Spec: corev1.ServiceSpec{
			Type:         corev1.ServiceTypeExternalName,
			ExternalName: balancer.Name + "." + b.Namespace + ".svc." + b.LocalDomain,
		},
	}
	other := b.services[key(&s)]
	isTaken := other != nil && (!b.Owns(other) || other.Annotations[gatewayOfKey] != key(g))
	if len(validation.IsDNS1035Label(s.Name)) > 0 || isTaken {
		s.Name = balancer.Name
	}
	return s
}

// TargetOf returns the port of the nodes for a port of a load balancer. It is the target that the Service already has, or a
// free port, which it adds to used. service may be nil.
//
// Two Services can have the same target, for example after one of them was restored from a backup. Only the first keeps
// that target, because the clients of the second would otherwise reach the listener of the first.
func (p *Plan) TargetOf(service *corev1.Service, port gateway.PortNumber, used map[int32]bool) int32 {
	target := knownTarget(service, port)
	if target == 0 || p.targets[target] {
		target = firstPort
		for used[target] {
			target++
		}
	}
	used[target] = true
	p.targets[target] = true
	return target
}

// knownTarget returns the port of the nodes to which a port of a Gateway's Service leads, or 0. service may be nil.
func knownTarget(service *corev1.Service, port gateway.PortNumber) int32 {
	if service != nil {
		for _, p := range service.Spec.Ports {
			if p.Port == port && IsTCP(&p) && p.TargetPort.IntVal >= firstPort {
				return p.TargetPort.IntVal
			}
		}
	}
	return 0
}
