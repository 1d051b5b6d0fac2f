package ingress

import (
	"slices"

	networkingv1 "k8s.io/api/networking/v1"
)

// Options are the flags that the controller and the check command share. Objects are named as NAMESPACE/NAME.
type Options struct {
	Classes            []string // the IngressClasses that are served
	WithoutClass       bool     // also serve Ingresses that name no class
	Config             string   // the ingress-nginx ConfigMap; if empty, the defaults of ingress-nginx apply
	DefaultCertificate string   // the Secret for hosts that have no certificate of their own
	DefaultBackend     string   // the Service for error pages and for requests that no Ingress matches
	SSLPassthrough     bool     // the annotation ssl-passthrough has its effect
	TCPServices        string   // the ConfigMap that maps ports of the load balancer to Services
}

// ClassOf returns the class that an Ingress names, or "" if it names none. Older Ingresses use an annotation.
func ClassOf(ing *networkingv1.Ingress) string {
	if ing.Spec.IngressClassName != nil {
		return *ing.Spec.IngressClassName
	}
	return ing.Annotations["kubernetes.io/ingress.class"]
}

// servesWithoutClass reports whether Ingresses that name no class are served. If several classes are marked as the
// default, the newest class is the default, as in the API server.
func (o *Options) servesWithoutClass(classes []networkingv1.IngressClass) bool {
	var newest *networkingv1.IngressClass
	for i := range classes {
		c := &classes[i]
		if c.Annotations[networkingv1.AnnotationIsDefaultIngressClass] != "true" {
			continue
		}
		isNewer := newest == nil ||
			c.CreationTimestamp.After(newest.CreationTimestamp.Time) ||
			(c.CreationTimestamp.Equal(&newest.CreationTimestamp) && c.Name < newest.Name)
		if isNewer {
			newest = c
		}
	}
	return o.WithoutClass || (newest != nil && slices.Contains(o.Classes, newest.Name))
}
