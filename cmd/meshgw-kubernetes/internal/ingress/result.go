package ingress

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"

	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/derive"
)

// Note reports a setting that has no effect, or a different effect than in ingress-nginx.
type Note struct {
	Subject string // an annotation without its prefix, a field of the Ingress, or a key of the ConfigMap
	Message string
	Impact  Impact
}

// Impact says what a Note means for requests. A greater value is more serious.
type Impact int

// The impacts. Below Different, requests get the same responses as from ingress-nginx.
const (
	NoEffect    Impact = iota // the setting tunes nginx
	Ignored                   // the setting is probably a mistake, which ingress-nginx ignores too
	NodeSetting               // the nodes need a setting that the controller cannot make
	Different                 // some requests get another response
	Unserved                  // a host or path is not served
	Closed                    // paths answer 503
)

// String returns the note as one line.
func (n Note) String() string {
	text := n.Subject + ": " + n.Message
	if n.Impact == Closed {
		text += ", so these paths answer 503"
	}
	return text
}

// Result is the outcome of translating the Ingresses.
type Result struct {
	Skipped  []*networkingv1.Ingress // the Ingresses whose class is not served
	TCPNotes []Note                  // about the ConfigMap of TCP services
	Unshared []Unshared              // in no particular order

	region  string
	objects []*object
	config  *config
	service *corev1.Service // the load balancer; nil = not yet there
}

// Noted is an Ingress with its notes.
type Noted struct {
	Ingress *networkingv1.Ingress
	Notes   []Note
}

// Notes returns all Ingresses that are served, with their notes. refused says why the mesh refuses objects, by
// KIND/NAME.
func (r *Result) Notes(refused map[string]string) (all []Noted) {
	for _, o := range r.objects {
		notes := slices.Clone(o.notes)
		for _, route := range o.routes {
			if why := refused["route/"+route]; why != "" {
				notes = append(notes, Note{
					Subject: "route " + route,
					Message: "the mesh does not serve it: " + why,
					Impact:  Unserved,
				})
			}
		}
		for i, entry := range o.Spec.TLS {
			if why := refused["secret/"+derive.TableName(r.region, o.Namespace, entry.SecretName, "cert")]; why != "" {
				notes = append(notes, Note{
					Subject: fmt.Sprintf("spec.tls[%d]", i),
					Message: "the mesh does not use the certificate: " + why,
					Impact:  Unserved,
				})
			}
		}
		slices.SortStableFunc(notes, func(a, b Note) int {
			return cmp.Or(cmp.Compare(b.Impact, a.Impact), strings.Compare(a.Subject, b.Subject))
		})
		all = append(all, Noted{o.Ingress, notes})
	}
	return all
}

// ConfigNotes returns the notes about the ConfigMap and the options, which concern all Ingresses.
func (r *Result) ConfigNotes() []Note { return r.config.notes }

// Statuses returns the Ingresses whose status changes, with the address of the load balancer.
func (r *Result) Statuses() (changed []*networkingv1.Ingress) {
	if r.service == nil {
		return nil
	}
	var at []networkingv1.IngressLoadBalancerIngress
	for _, a := range derive.AddressesOf(r.service) {
		at = append(at, networkingv1.IngressLoadBalancerIngress{IP: a.IP, Hostname: a.Hostname})
	}
	for _, o := range r.objects {
		if !reflect.DeepEqual(o.Status.LoadBalancer.Ingress, at) {
			ing := o.DeepCopy()
			ing.Status.LoadBalancer.Ingress = at
			changed = append(changed, ing)
		}
	}
	return changed
}
