package ingress

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	networkingv1 "k8s.io/api/networking/v1"

	"github.com/meshgw/meshgw/routetable"

	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/certificates"
	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/derive"
)

// Settings are what the result depends on besides the cluster.
type Settings struct {
	derive.Settings
	Options
	Balancer Balancer
	IsPart   bool // the input is only a part of the cluster, so missing objects are not reported
}

// Cluster holds the objects that were read from a cluster. They must not be modified.
type Cluster struct {
	Ingresses      []networkingv1.Ingress
	IngressClasses []networkingv1.IngressClass
	Services       []corev1.Service
	Slices         []discoveryv1.EndpointSlice
	Secrets        []corev1.Secret
	ConfigMaps     []corev1.ConfigMap
	RemoteSets     map[string]bool // see derive.Cluster
}

// Translator translates Ingresses. It is not safe for concurrent use.
type Translator struct {
	Settings
	lastConfig *corev1.ConfigMap  // the ConfigMap as it was last seen
	selfSigned *certificates.Pair // the certificate for hosts that have none
}

// object is an Ingress that is served.
type object struct {
	*networkingv1.Ingress
	config *config
	values map[string]string // annotations without their prefix
	place  int               // the position among the Ingresses, with the oldest first
	paths  int               // the number of paths added so far
	parts  int               // the number of routes added so far for parts of a path
	routes []string          // names in the table
	notes  []Note
}

// builder adds the Ingresses to a plan.
type builder struct {
	*Translator
	plan        *derive.Plan
	config      *config
	objects     []*object
	services    map[string]*corev1.Service // this map and the following maps are keyed by NAMESPACE/NAME
	slices      map[string][]*discoveryv1.EndpointSlice
	secrets     map[string]*corev1.Secret
	configMaps  map[string]*corev1.ConfigMap
	servers     map[string]*server      // by host
	otherNames  map[string]*object      // the Ingresses that use a name as an alias or redirect
	skipped     []*networkingv1.Ingress // the Ingresses of other classes
	added       map[string]bool         // limits and upstreams of the table
	cookiePaths map[string]string       // the path of each upstream's sticky cookie
	remoteSets  map[string]bool
	unshared    map[Unshared]bool
}

// Add translates the Ingresses, and adds the result to a plan.
func (t *Translator) Add(to *derive.Plan, c *Cluster) *Result {
	b := newBuilder(t, to, c)
	b.addServers()
	b.addCanaries()
	for _, s := range b.sortedServers() {
		b.addRoutes(s)
	}
	tcpPorts, tcpNotes := b.addTCPServices(c)
	b.openPorts(tcpPorts)
	for _, o := range b.objects {
		o.noteAnnotations()
	}
	slices.SortFunc(to.Table.Routes, func(a, o routetable.Route) int { return strings.Compare(a.Name, o.Name) })
	slices.SortFunc(to.Table.Upstreams, func(a, o routetable.Upstream) int { return strings.Compare(a.Name, o.Name) })
	return &Result{
		Skipped:  b.skipped,
		TCPNotes: tcpNotes,
		Unshared: slices.Collect(maps.Keys(b.unshared)),
		region:   t.Region,
		objects:  b.objects,
		config:   b.config,
		service:  b.existingService(),
	}
}

func newBuilder(t *Translator, to *derive.Plan, c *Cluster) *builder {
	b := &builder{
		Translator:  t,
		plan:        to,
		servers:     map[string]*server{},
		added:       map[string]bool{},
		otherNames:  map[string]*object{},
		cookiePaths: map[string]string{},
		remoteSets:  c.RemoteSets,
		unshared:    map[Unshared]bool{},
		services:    byKey(c.Services),
		secrets:     byKey(c.Secrets),
		configMaps:  byKey(c.ConfigMaps),
		slices:      map[string][]*discoveryv1.EndpointSlice{},
	}
	for i := range c.Slices {
		service := c.Slices[i].Namespace + "/" + c.Slices[i].Labels[discoveryv1.LabelServiceName]
		b.slices[service] = append(b.slices[service], &c.Slices[i])
	}
	b.config = b.readConfig()
	if t.DefaultBackend != "" && b.services[t.DefaultBackend] == nil && !t.IsPart {
		b.config.note("--default-backend-service", Different, "there is no Service "+t.DefaultBackend)
	}
	b.selectIngresses(c)
	return b
}

// selectIngresses finds the Ingresses that are served, and sorts them so that the oldest comes first. Creation times have
// whole seconds, so within one second the namespace and name decide.
func (b *builder) selectIngresses(c *Cluster) {
	withoutClass := b.servesWithoutClass(c.IngressClasses)
	for i := range c.Ingresses {
		ing := &c.Ingresses[i]
		switch class := ClassOf(ing); {
		case ing.DeletionTimestamp != nil:
		case slices.Contains(b.Classes, class), class == "" && withoutClass:
			b.objects = append(b.objects, &object{Ingress: ing, config: b.config, values: annotationsOf(ing)})
		default:
			b.skipped = append(b.skipped, ing)
		}
	}
	slices.SortFunc(b.objects, func(a, o *object) int {
		return cmp.Or(a.CreationTimestamp.Compare(o.CreationTimestamp.Time), strings.Compare(a.key(), o.key()))
	})
	for i, o := range b.objects {
		o.place = i
	}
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

func (o *object) key() string { return o.Namespace + "/" + o.Name }

// tell reports that some requests get a different response than they would from ingress-nginx.
func (o *object) tell(subject, format string, args ...any) {
	o.report(Different, subject, format, args...)
}

// ignore reports a setting that has no effect in ingress-nginx either.
func (o *object) ignore(subject, format string, args ...any) {
	o.report(Ignored, subject, format, args...)
}

func (o *object) report(impact Impact, subject, format string, args ...any) {
	o.note(Note{Subject: subject, Message: fmt.Sprintf(format, args...), Impact: impact})
}

func (o *object) note(n Note) {
	if !slices.Contains(o.notes, n) {
		o.notes = append(o.notes, n)
	}
}
