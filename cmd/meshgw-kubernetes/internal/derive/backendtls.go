package derive

import (
	"cmp"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	gateway "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/meshgw/meshgw/routetable"
)

// tlsPolicy is a BackendTLSPolicy for Services.
type tlsPolicy struct {
	*gateway.BackendTLSPolicy
	tls         *routetable.UpstreamTLS
	ca          string               // the mesh secret with the CA certificates; if empty, the system's CAs are used
	authorities string               // the CA certificates
	problem     *problem             // why endpoints get no requests
	refs        *problem             // a reference that cannot be resolved
	gateways    map[*ourGateway]bool // the Gateways that use the Services
}

// serviceTLS holds the BackendTLSPolicies for a Service.
type serviceTLS struct {
	byPort map[string]*tlsPolicy // the effective policy by port name; the empty name covers all other ports
	all    []*tlsPolicy          // including the policies that lost a conflict
}

// addTLSPolicies finds the policies for Services. If two policies target the same port, the older policy wins.
func (b *builder) addTLSPolicies() {
	policies := make([]*gateway.BackendTLSPolicy, len(b.TLSPolicies))
	for i := range b.TLSPolicies {
		policies[i] = &b.TLSPolicies[i]
	}
	slices.SortFunc(policies, func(a, o *gateway.BackendTLSPolicy) int { return compareAge(a, o) })
	for _, policy := range policies {
		p := &tlsPolicy{BackendTLSPolicy: policy, gateways: map[*ourGateway]bool{}}
		b.plan.tlsPolicies = append(b.plan.tlsPolicies, p)
		b.checkTLSPolicy(p)
		for i, target := range policy.Spec.TargetRefs {
			if target.Group != "" || target.Kind != "Service" {
				continue
			}
			service := p.Namespace + "/" + string(target.Name)
			port := string(valueOr(target.SectionName, ""))
			of := b.serviceTLS[service]
			if of == nil {
				of = &serviceTLS{byPort: map[string]*tlsPolicy{}}
				b.serviceTLS[service] = of
			}
			of.all = append(of.all, p)
			if other := of.byPort[port]; other != nil {
				p.problem = &problem{
					string(gateway.PolicyReasonConflicted),
					fmt.Sprintf("spec.targetRefs[%d]: %s has the same target, and is older", i, other.Name),
				}
				continue
			}
			of.byPort[port] = p
			s := b.services[service]
			hasName := func(o corev1.ServicePort) bool { return o.Name == port }
			if port != "" && s != nil && !slices.ContainsFunc(s.Spec.Ports, hasName) {
				p.problem = &problem{
					string(gateway.PolicyReasonTargetNotFound),
					fmt.Sprintf("spec.targetRefs[%d].sectionName: Service %s has no port %s", i, service, port),
				}
			}
		}
	}
}

// checkTLSPolicy sets how endpoints are verified, or why that is not possible.
func (b *builder) checkTLSPolicy(p *tlsPolicy) {
	v := &p.Spec.Validation
	p.tls = &routetable.UpstreamTLS{ServerName: string(v.Hostname)}
	for i, ref := range v.CACertificateRefs {
		reason := gateway.BackendTLSPolicyReasonInvalidCACertificateRef
		found := ""
		why := ""
		if ref.Group != "" || ref.Kind != "ConfigMap" {
			reason = gateway.BackendTLSPolicyReasonInvalidKind
			why = string(ref.Kind) + " is no ConfigMap"
		} else {
			found, why = b.authority(p.Namespace, string(ref.Name))
		}
		if why != "" {
			p.refs = &problem{string(reason), fmt.Sprintf("spec.validation.caCertificateRefs[%d]: %s", i, why)}
		}
		p.authorities += found
	}
	if names := v.SubjectAltNames; len(names) > 0 {
		all := make([]string, len(names))
		for i, n := range names {
			all[i] = string(n.Hostname) + string(n.URI) // either the host name or the URI is empty
		}
		p.tls.SubjectAltNames = &all
	}
	switch known := valueOr(v.WellKnownCACertificates, ""); {
	case len(p.Spec.Options) > 0:
		p.problem = &problem{string(gateway.PolicyReasonInvalid), "spec.options: there are none"}
	case known != "" && known != gateway.WellKnownCACertificatesSystem:
		p.problem = &problem{
			string(gateway.PolicyReasonInvalid),
			"spec.validation.wellKnownCACertificates: only System is known",
		}
	case known == "" && p.authorities == "":
		p.problem = &problem{string(gateway.BackendTLSPolicyReasonNoValidCACertificate), p.refs.message}
	case known == "":
		p.ca = TableName(b.Region, p.Namespace, p.Name, "endpoint-ca")
		p.tls.CA = "secret:" + p.ca
	}
}

// tlsFor returns the policy for a port of a Service that a route uses; nil if there is none.
func (b *builder) tlsFor(service *corev1.Service, port *corev1.ServicePort, r *route) *tlsPolicy {
	of := b.serviceTLS[key(service)]
	if of == nil {
		return nil
	}
	for _, p := range of.all {
		for _, g := range r.gateways() {
			p.gateways[g] = true
		}
	}
	return cmp.Or(of.byPort[port.Name], of.byPort[""])
}
