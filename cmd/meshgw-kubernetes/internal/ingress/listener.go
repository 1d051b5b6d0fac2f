package ingress

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/meshgw/meshgw/routetable"

	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/derive"
)

const (
	httpPort  = 80
	httpsPort = 443

	firstPort = 19000 // the nodes' ports are this number plus the ports above; Gateways begin at 20000
)

// Balancer describes the load balancer of the Ingresses that one Translator serves.
type Balancer struct {
	Separate string // the class that has this load balancer to itself, or "" for the shared load balancer
	Service  derive.ServiceOptions
}

// ServiceName returns the name of the load balancer's Service, in the namespace of the nodes.
func (s *Settings) ServiceName() string {
	return s.OwnName(strings.TrimSuffix("ingress-"+strings.ReplaceAll(s.Balancer.Separate, ".", "-"), "-"))
}

// existingService returns the load balancer as the cluster has it, or nil.
func (b *builder) existingService() *corev1.Service {
	return b.services[b.Namespace+"/"+b.ServiceName()]
}

// basePort returns the number that is added to 80 and 443 to get the ports of the nodes. A separate load balancer keeps
// the ports that its Service has, and a new one gets ports to which no other Service leads.
func (b *builder) basePort() int {
	if b.Balancer.Separate == "" {
		return firstPort
	}
	baseOf := func(s *corev1.Service) int {
		if i := slices.IndexFunc(s.Spec.Ports, func(p corev1.ServicePort) bool { return p.Port == httpPort }); i >= 0 {
			return int(s.Spec.Ports[i].TargetPort.IntVal) - httpPort
		}
		return 0
	}
	used := map[int]bool{}
	for i := range b.plan.Services {
		used[baseOf(&b.plan.Services[i])] = true
	}
	if s := b.existingService(); s != nil && baseOf(s) > firstPort && !used[baseOf(s)] {
		return baseOf(s)
	}
	for _, s := range b.services {
		if b.Owns(s) {
			used[baseOf(s)] = true
		}
	}
	base := firstPort + 1
	for used[base] {
		base++
	}
	return base
}

// listener returns the name of the table's listener for a port.
func (b *builder) listener(port int) string { return b.name(fmt.Sprint(port)) }

// openPorts adds the listeners that the Ingresses share, and the Service that leads there and to tcpPorts.
func (b *builder) openPorts(tcpPorts []corev1.ServicePort) {
	var ports []corev1.ServicePort
	base := b.basePort()
	for _, p := range []struct {
		name string
		port int
		tls  *routetable.ListenerTLS
	}{{"http", httpPort, nil}, {"https", httpsPort, b.certificates()}} {
		listener := routetable.Listener{
			Name:    b.listener(p.port),
			Address: fmt.Sprintf(":%d", base+p.port),
			Region:  b.Region,
			TLS:     p.tls,
		}
		tcp := corev1.ServicePort{
			Name:       p.name,
			Protocol:   corev1.ProtocolTCP,
			Port:       int32(p.port),
			TargetPort: intstr.FromInt(base + p.port),
		}
		ports = b.WithHTTP3(append(ports, tcp), tcp, &listener)
		b.plan.Table.Listeners = append(b.plan.Table.Listeners, listener)
	}
	service := b.LoadBalancer(b.ServiceName(), append(ports, tcpPorts...), b.Balancer.Service, b.existingService())
	b.plan.Services = append(b.plan.Services, service)
}
