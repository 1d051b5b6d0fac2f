// Package policy defines the custom resource Policy. A Policy holds the route and upstream settings for which the
// Gateway API has no field. The tests generate its custom resource definition from the route file schema.
package policy

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	gateway "sigs.k8s.io/gateway-api/apis/v1"
)

// Group, Version and Kind name the kind.
const (
	Group   = "meshgw.github.io"
	Version = "v1alpha1"
	Kind    = "Policy"
)

// AddToScheme registers the kind.
func AddToScheme(s *runtime.Scheme) error {
	version := schema.GroupVersion{Group: Group, Version: Version}
	s.AddKnownTypes(version, new(Policy), new(PolicyList))
	metav1.AddToGroupVersion(s, version)
	return nil
}

// Policy has settings for routes or upstreams.
type Policy struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitzero"`
	Spec              Spec                 `json:"spec"`
	Status            gateway.PolicyStatus `json:"status,omitzero"`
}

// Spec is the part of a Policy that users write.
type Spec struct {
	TargetRefs []gateway.LocalPolicyTargetReferenceWithSectionName `json:"targetRefs"`
	// Route has the settings for Gateways and routes. See policykeys.Route.
	Route *runtime.RawExtension `json:"route,omitempty"`
	// Upstream has the settings for Services. See policykeys.Upstream.
	Upstream *runtime.RawExtension `json:"upstream,omitempty"`

	// InheritAuth says whether the routes of a Gateway keep this Policy's auth, allow and deny, each unless a nearer
	// Policy sets it. If nil, they do.
	InheritAuth *bool `json:"inheritAuth,omitempty"`
}

// PolicyList is a list of Policies.
type PolicyList struct { //nolint:revive // the API server wants this name
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitzero"`
	Items           []Policy `json:"items"`
}

// DeepCopy returns a copy that shares nothing with p.
func (p *Policy) DeepCopy() *Policy {
	c := *p
	p.DeepCopyInto(&c.ObjectMeta)
	c.Spec.TargetRefs = nil
	for i := range p.Spec.TargetRefs {
		c.Spec.TargetRefs = append(c.Spec.TargetRefs, *p.Spec.TargetRefs[i].DeepCopy())
	}
	c.Spec.Route = p.Spec.Route.DeepCopy()
	c.Spec.Upstream = p.Spec.Upstream.DeepCopy()
	if p.Spec.InheritAuth != nil {
		c.Spec.InheritAuth = new(*p.Spec.InheritAuth)
	}
	p.Status.DeepCopyInto(&c.Status)
	return &c
}

// DeepCopyObject implements runtime.Object.
func (p *Policy) DeepCopyObject() runtime.Object { return p.DeepCopy() }

// DeepCopyObject implements runtime.Object.
func (l *PolicyList) DeepCopyObject() runtime.Object {
	c := *l
	l.DeepCopyInto(&c.ListMeta)
	c.Items = make([]Policy, len(l.Items))
	for i := range l.Items {
		c.Items[i] = *l.Items[i].DeepCopy()
	}
	return &c
}
