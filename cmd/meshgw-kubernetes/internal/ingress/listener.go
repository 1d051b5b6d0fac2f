package ingress

import (
	"fmt"
	"maps"
	"slices"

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
		if p.port == httpsPort && p.tls == nil {
			continue // a listener needs a certificate
		}
		b.plan.Table.Listeners = append(b.plan.Table.Listeners, routetable.Listener{Name: b.listener(p.port), Address: fmt.Sprintf(":%d", firstPort+p.port), Region: b.Region, TLS: p.tls})
		ports = append(ports, corev1.ServicePort{Name: p.name, Protocol: corev1.ProtocolTCP, Port: int32(p.port), TargetPort: intstr.FromInt(firstPort + p.port)})
	}
	b.plan.Services = append(b.plan.Services, derive.LoadBalancer(b.Settings.Settings, serviceName, ports))
}

// certificates returns the valid certificates of all Ingresses; nil if there are none.
func (b *builder) certificates() *routetable.ListenerTLS {
	found := map[string]*corev1.Secret{}
	for _, o := range b.objects {
		for i, entry := range o.Spec.TLS {
			if entry.SecretName == "" {
				continue
			}
			key, subject := o.Namespace+"/"+entry.SecretName, fmt.Sprintf("spec.tls[%d]", i)
			if s := b.secrets[key]; s == nil {
				if !b.IsPart {
					o.tell(subject, "there is no Secret %s yet", key)
				}
			} else if err := b.Checker.Check(s); err != nil {
				o.tell(subject, "Secret %s: %v", key, err)
			} else {
				found[key] = s
			}
		}
	}
	if len(found) == 0 {
		return nil
	}
	out := &routetable.ListenerTLS{ClientCA: b.clientCAs["*"], HostClientCAs: maps.Clone(b.clientCAs)}
	delete(out.HostClientCAs, "*")
	for _, key := range slices.Sorted(maps.Keys(found)) {
		s := found[key]
		out.Certificates = append(out.Certificates, routetable.CertificateFiles{
			Cert: b.addSecret(s, "cert", string(s.Data[corev1.TLSCertKey])), Key: b.addSecret(s, "key", string(s.Data[corev1.TLSPrivateKeyKey])),
		})
	}
	return out
}
