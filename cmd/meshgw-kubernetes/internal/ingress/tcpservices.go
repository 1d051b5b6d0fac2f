package ingress

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/meshgw/meshgw/routetable"

	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/derive"
)

// tcpService is an entry of the ConfigMap of TCP services.
type tcpService struct {
	port          int32 // the port on the load balancer
	namespace     string
	backend       networkingv1.IngressServiceBackend
	readsProxy    bool   // clients send a PROXY header
	proxyProtocol string // the version that the Service gets, if any
}

// parseTCPService reads an entry such as "5432": "shop/db:5432:PROXY:PROXY".
func parseTCPService(key, value string) (s tcpService, err error) {
	port, err := strconv.ParseUint(key, 10, 16)
	isReserved := port == 0 || port == httpPort || port == httpsPort
	if err != nil || isReserved || strconv.FormatUint(port, 10) != key {
		return s, fmt.Errorf("expected a port other than %d and %d as the key", httpPort, httpsPort)
	}
	fields := strings.Split(strings.TrimSpace(value), ":")
	namespace, name, _ := strings.Cut(fields[0], "/")
	hasFields := len(fields) >= 2 && len(fields) <= 4 && fields[1] != ""
	if !hasFields || namespace == "" || name == "" {
		return s, fmt.Errorf("expected NAMESPACE/SERVICE:PORT[:PROXY[:PROXY]], got %q", value)
	}
	s = tcpService{port: int32(port), namespace: namespace, backend: networkingv1.IngressServiceBackend{Name: name}}
	if number, err := strconv.ParseUint(fields[1], 10, 16); err == nil {
		s.backend.Port.Number = int32(number)
	} else {
		s.backend.Port.Name = fields[1]
	}
	s.readsProxy = len(fields) > 2 && strings.EqualFold(fields[2], "PROXY")
	if len(fields) > 3 && strings.EqualFold(fields[3], "PROXY") {
		s.proxyProtocol = "v1"
	}
	return s, nil
}

// addTCPServices adds a listener and a route for each TCP service, and returns their ports at the load balancer.
func (b *builder) addTCPServices(c *Cluster) (ports []corev1.ServicePort, notes []Note) {
	if b.TCPServices == "" {
		return nil, nil
	}
	found := b.configMaps[b.TCPServices]
	if found == nil {
		why := "there is no ConfigMap " + b.TCPServices + ", so no TCP port is open"
		return nil, []Note{{"--tcp-services-configmap", why, Unserved}}
	}
	idle, ok := parseTimeout(b.config.value("proxy-stream-timeout", "600s"))
	if !ok {
		idle = 10 * time.Minute
		notes = append(notes, Note{
			b.config.subject("proxy-stream-timeout"),
			"expected a time such as 600s, so idle connections are closed after 10 minutes",
			Different,
		})
	}
	used := b.UsedPorts(c.Services)
	maps.Copy(used, b.UsedPorts(b.plan.Services))
	for _, key := range slices.Sorted(maps.Keys(found.Data)) {
		subject := "port " + key + " in ConfigMap " + b.TCPServices
		s, err := parseTCPService(key, found.Data[key])
		if err != nil {
			notes = append(notes, Note{subject, err.Error(), Unserved})
			continue
		}
		target := b.plan.TargetOf(b.existingService(), s.port, used)
		ports = append(ports, corev1.ServicePort{
			Name:       "tcp-" + key,
			Protocol:   corev1.ProtocolTCP,
			Port:       s.port,
			TargetPort: intstr.FromInt32(target),
		})
		for _, n := range b.addTCPService(&s, target, idle) {
			notes = append(notes, Note{subject, n.Message + ", so connections are closed", Unserved})
		}
		if s.readsProxy {
			notes = append(notes, Note{
				subject,
				"set proxy_protocol on the nodes to the networks of the load balancer; it applies to all ports",
				NodeSetting,
			})
		}
	}
	return ports, notes
}

// addTCPService serves a TCP service at a port of the nodes, and returns why its Service cannot be reached.
func (b *builder) addTCPService(s *tcpService, target int32, idle time.Duration) []Note {
	b.preferPortNumber(s)
	standIn := &object{
		Ingress: &networkingv1.Ingress{ObjectMeta: metav1.ObjectMeta{Namespace: s.namespace}},
		config:  b.config,
	}
	listener := b.listener(int(s.port))
	name := b.name("_tcp", strconv.Itoa(int(s.port)))
	b.plan.Table.Listeners = append(b.plan.Table.Listeners, routetable.Listener{
		Name:       listener,
		Address:    fmt.Sprintf(":%d", target),
		Region:     b.Region,
		Protocol:   derive.TCP,
		PublicPort: int(s.port),
	})
	upstream := b.addTCPUpstream(name, &location{of: standIn, service: &s.backend}, s.proxyProtocol)
	b.plan.AddRoute("", routetable.Route{
		Name:      name,
		Listeners: []string{listener},
		Timeouts:  &routetable.Timeouts{Idle: new(routetable.Duration(idle))},
		Split:     []routetable.Split{{Upstream: upstream, Weight: 1}},
	})
	return slices.DeleteFunc(standIn.notes, func(n Note) bool { return n.Impact < Different })
}

// preferPortNumber makes a TCP service refer to the Service's port with the given number. Unlike the backend of an Ingress,
// it must not match an earlier port whose target port is that number.
func (b *builder) preferPortNumber(s *tcpService) {
	service := b.services[s.namespace+"/"+s.backend.Name]
	if service == nil {
		return
	}
	for _, p := range service.Spec.Ports {
		if p.Port == s.backend.Port.Number && p.Name != "" && derive.IsTCP(&p) {
			s.backend.Port = networkingv1.ServiceBackendPort{Name: p.Name}
		}
	}
}
