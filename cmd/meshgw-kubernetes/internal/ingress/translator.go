package ingress

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	networkingv1 "k8s.io/api/networking/v1"

	"github.com/meshgw/meshgw/routetable"

	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/derive"
)

// Settings are what the result depends on besides the cluster.
type Settings struct {
	derive.Settings
	Classes []string // names of the IngressClasses that are served
	Config  string   // NAMESPACE/NAME of the ConfigMap of ingress-nginx; empty = its defaults
	IsPart  bool     // the cluster has more objects than are known: those that are missing are not noted
}

// Cluster is what was read of a cluster. Nothing of it is changed.
type Cluster struct {
	Ingresses  []networkingv1.Ingress
	Services   []corev1.Service
	Slices     []discoveryv1.EndpointSlice
	Secrets    []corev1.Secret
	ConfigMaps []corev1.ConfigMap
}

// Translator translates Ingresses. It remembers the ConfigMap.
type Translator struct {
	Settings
	lastConfig map[string]string // what the ConfigMap had
}

// object is an Ingress that is served.
type object struct {
	*networkingv1.Ingress
	config *config
	values map[string]string // annotations without their prefix
	paths  int               // so far
	parts  int               // routes for parts of a path, so far
	routes []string          // names in the table
	notes  []Note
}

// builder adds to a plan.
type builder struct {
	*Translator
	plan       *derive.Plan
	config     *config
	objects    []*object
	services   map[string]*corev1.Service // by namespace/name, as the next ones
	slices     map[string][]*discoveryv1.EndpointSlice
	secrets    map[string]*corev1.Secret
	configMaps map[string]*corev1.ConfigMap
	servers    map[string]*server // by host
	clientCAs  map[string]string  // how the table refers to the CAs of client certificates, by host
	added      map[string]bool    // limits and upstreams of the table
}

// Add adds to a plan what the Ingresses ask for.
func (t *Translator) Add(to *derive.Plan, c *Cluster) *Result {
	b := newBuilder(t, to, c)
	b.addServers()
	b.addCanaries()
	for _, s := range b.sortedServers() {
		b.addRoutes(s)
	}
	b.openPorts()
	for _, o := range b.objects {
		o.noteAnnotations()
	}
	slices.SortFunc(to.Table.Routes, func(a, o routetable.Route) int { return strings.Compare(a.Name, o.Name) })
	slices.SortFunc(to.Table.Upstreams, func(a, o routetable.Upstream) int { return strings.Compare(a.Name, o.Name) })
	return &Result{objects: b.objects, config: b.config, service: b.services[t.Namespace+"/"+serviceName]}
}

func newBuilder(t *Translator, to *derive.Plan, c *Cluster) *builder {
	b := &builder{
		Translator: t, plan: to, servers: map[string]*server{}, added: map[string]bool{}, clientCAs: map[string]string{},
		services: byKey(c.Services), secrets: byKey(c.Secrets), configMaps: byKey(c.ConfigMaps), slices: map[string][]*discoveryv1.EndpointSlice{},
	}
	for i := range c.Slices {
		service := c.Slices[i].Namespace + "/" + c.Slices[i].Labels[discoveryv1.LabelServiceName]
		b.slices[service] = append(b.slices[service], &c.Slices[i])
	}
	b.config = b.readConfig()
	for i := range c.Ingresses {
		if ing := &c.Ingresses[i]; ing.DeletionTimestamp == nil && slices.Contains(t.Classes, ClassOf(ing)) {
			b.objects = append(b.objects, &object{Ingress: ing, config: b.config, values: annotationsOf(ing)})
		}
	}
	slices.SortFunc(b.objects, func(a, o *object) int { // of two with the same path the older is served
		return cmp.Or(a.CreationTimestamp.Compare(o.CreationTimestamp.Time), strings.Compare(a.key(), o.key()))
	})
	return b
}

func byKey[T any, P interface {
	*T
	GetNamespace() string
	GetName() string
}](all []T) map[string]P {
	out := make(map[string]P, len(all))
	for i := range all {
		o := P(&all[i])
		out[o.GetNamespace()+"/"+o.GetName()] = o
	}
	return out
}

// ClassOf returns the name of the class of an Ingress, which older ones have in an annotation.
func ClassOf(ing *networkingv1.Ingress) string {
	if ing.Spec.IngressClassName != nil {
		return *ing.Spec.IngressClassName
	}
	return ing.Annotations["kubernetes.io/ingress.class"]
}

func (o *object) key() string { return o.Namespace + "/" + o.Name }

// tell notes what is different, once.
func (o *object) tell(subject, format string, args ...any) {
	o.note(Note{Subject: subject, Message: fmt.Sprintf(format, args...)})
}

func (o *object) note(n Note) {
	if !slices.Contains(o.notes, n) {
		o.notes = append(o.notes, n)
	}
}
