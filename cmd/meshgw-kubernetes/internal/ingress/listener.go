package ingress

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/meshgw/meshgw/routetable"

	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/derive"
)

const (
	httpPort    = 80
	httpsPort   = 443
	serviceName = "ingress" // the load balancer, in the namespace of the nodes

	firstPort = 19000 // of the nodes, to which those above are added; Gateways begin at 20000
)

// listener returns the name of the table's listener for a port.
func (b *builder) listener(port int) string { return b.name(fmt.Sprint(port)) }

// openPorts adds the listeners that all Ingresses share, and the Service that leads there.
func (b *builder) openPorts() {
	var ports []corev1.ServicePort
	for _, p := range []struct {
		name string
		port int
		tls  *routetable.ListenerTLS
	}{{"http", httpPort, nil}, {"https", httpsPort, b.certificates()}} {
		b.plan.Table.Listeners = append(b.plan.Table.Listeners, routetable.Listener{Name: b.listener(p.port), Address: fmt.Sprintf(":%d", firstPort+p.port), Region: b.Region, TLS: p.tls})
		ports = append(ports, corev1.ServicePort{Name: p.name, Protocol: corev1.ProtocolTCP, Port: int32(p.port), TargetPort: intstr.FromInt(firstPort + p.port)})
	}
	b.plan.Services = append(b.plan.Services, derive.LoadBalancer(b.Settings.Settings, serviceName, ports))
}
