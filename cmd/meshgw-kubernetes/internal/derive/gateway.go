package derive

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	gateway "sigs.k8s.io/gateway-api/apis/v1"
)

// ourGateway is a Gateway whose class belongs to this controller.
type ourGateway struct {
	*gateway.Gateway
	listeners  []*listener // the Gateway's own listeners, then those of its ListenerSets
	sets       []*listenerSet
	ports      map[gateway.PortNumber]port
	service    *corev1.Service // the Service in the cluster, or nil if it does not exist yet
	problem    *problem        // why none of the listeners is served
	clientCert *clientCert     // presented to endpoints; may be nil
	refs       *problem        // why the reference to the client certificate cannot be resolved
}

// port describes the listeners on one port of a Gateway.
type port struct {
	// mode is the mode of the port's listeners, apart from those that pass TLS through.
	mode  mode
	hosts map[string]*listener // the first listener for each host, without the asterisk; the empty key means all hosts
}

// addGateways adds the Gateways of our classes, the oldest first.
func (b *builder) addGateways() {
	ours := map[string]bool{}
	for i := range b.Classes {
		if class := &b.Classes[i]; class.Spec.ControllerName == b.plan.controller {
			b.plan.classes = append(b.plan.classes, class)
			ours[class.Name] = class.Spec.ParametersRef == nil
		}
	}
	for i := range b.Gateways {
		if g := &b.Gateways[i]; ours[string(g.Spec.GatewayClassName)] && g.DeletionTimestamp == nil {
			service := b.services[b.Namespace+"/"+serviceName(g.Namespace, g.Name)]
			if service != nil && !b.Owns(service) {
				service = nil // its ports belong to the nodes of another installation
			}
			b.plan.gateways = append(b.plan.gateways, &ourGateway{
				Gateway: g,
				ports:   map[gateway.PortNumber]port{},
				service: service,
			})
		}
	}
	slices.SortFunc(b.plan.gateways, func(a, o *ourGateway) int { return compareAge(a, o) })
	ports := b.UsedPorts(b.Services)
	sets := b.listenerSets()
	for _, g := range b.plan.gateways {
		b.gateways[key(g)] = g
		g.problem = unservable(g.Gateway)
		b.addClientCert(g)
		b.addListeners(g, sets[key(g)])
		b.openPorts(g, ports)
	}
}

// unservable returns why a Gateway cannot be served as it is.
func unservable(g *gateway.Gateway) *problem {
	if i := g.Spec.Infrastructure; i != nil && i.ParametersRef != nil {
		return &problem{
			string(gateway.GatewayReasonInvalidParameters),
			"spec.infrastructure.parametersRef: there are no parameters",
		}
	}
	for i, a := range g.Spec.Addresses {
		kind := valueOr(a.Type, gateway.IPAddressType)
		if kind != gateway.IPAddressType && (kind != gateway.HostnameAddressType || a.Value != "") {
			return &problem{
				string(gateway.GatewayReasonUnsupportedAddress),
				fmt.Sprintf("spec.addresses[%d].type: a load balancer can be asked for an IPAddress only", i),
			}
		}
	}
	return nil
}

// wantedAddress returns the address that a Gateway requests for its load balancer, or "" if any address will do.
func wantedAddress(g *gateway.Gateway) string {
	for _, a := range g.Spec.Addresses {
		if a.Value != "" {
			return a.Value
		}
	}
	return ""
}
