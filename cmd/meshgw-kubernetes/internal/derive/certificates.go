package derive

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	gateway "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/meshgw/meshgw/routetable"

	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/certificates"
)

// certificates returns the Secrets with the certificates of a listener that terminates TLS.
func (b *builder) certificates(l *listener) (all []*corev1.Secret, p *problem) {
	if l.TLS == nil || len(l.TLS.CertificateRefs) == 0 {
		return nil, &problem{
			string(gateway.ListenerReasonInvalidCertificateRef),
			"tls.certificateRefs: a certificate is needed",
		}
	}
	if valueOr(l.TLS.Mode, gateway.TLSModeTerminate) != gateway.TLSModeTerminate {
		return nil, &problem{string(gateway.ListenerReasonUnsupportedValue), "tls.mode: only Terminate is served"}
	}
	for i, ref := range l.TLS.CertificateRefs {
		secret, p := b.certificate(
			l.kind,
			l.of.GetNamespace(),
			ref,
			string(gateway.ListenerReasonInvalidCertificateRef),
		)
		if p != nil {
			return nil, &problem{p.reason, fmt.Sprintf("tls.certificateRefs[%d]: %s", i, p.message)}
		}
		all = append(all, secret)
	}
	return all, nil
}

// certificate returns the Secret that ref names. kind and from are the kind and namespace of the referring object. invalid
// is the reason to report if the Secret has no valid certificate.
func (b *builder) certificate(
	kind, from string,
	ref gateway.SecretObjectReference,
	invalid string,
) (*corev1.Secret, *problem) {
	namespace := string(valueOr(ref.Namespace, gateway.Namespace(from)))
	secret := b.secrets[namespace+"/"+string(ref.Name)]
	switch {
	case valueOr(ref.Group, "") != "" || valueOr(ref.Kind, "Secret") != "Secret":
		return nil, &problem{invalid, string(valueOr(ref.Kind, "")) + " is no Secret"}
	// The grant is checked first, so that the error does not reveal whether the object exists.
	case !b.mayRefer(kind, from, "Secret", namespace, string(ref.Name)):
		return nil, &problem{
			string(gateway.ListenerReasonRefNotPermitted),
			fmt.Sprintf("no ReferenceGrant in %s lets a %s of %s use its Secrets", namespace, kind, from),
		}
	case secret == nil || secret.Type != corev1.SecretTypeTLS:
		return nil, &problem{
			invalid,
			fmt.Sprintf("there is no Secret %s/%s of the type %s", namespace, ref.Name, corev1.SecretTypeTLS),
		}
	}
	if err := b.Checker.Check(secret); err != nil {
		return nil, &problem{invalid, fmt.Sprintf("Secret %s/%s: %v", namespace, ref.Name, err)}
	}
	return secret, nil
}

// addSecret adds a Secret's certificate to the mesh secrets, and returns how the table refers to it.
func (b *builder) addSecret(s *corev1.Secret) (files routetable.CertificateFiles, needs []string) {
	cert := TableName(b.Region, s.Namespace, s.Name, "cert")
	private := TableName(b.Region, s.Namespace, s.Name, "key")
	b.plan.AddSecret(s.Namespace, cert, string(s.Data[corev1.TLSCertKey]))
	b.plan.AddSecret(s.Namespace, private, string(s.Data[corev1.TLSPrivateKeyKey]))
	references := routetable.CertificateFiles{Cert: "secret:" + cert, Key: "secret:" + private}
	return references, []string{"secret/" + cert, "secret/" + private}
}

// addCertificates adds a Gateway listener's certificates and client CAs to a listener of the table.
func (b *builder) addCertificates(l *listener, at *routetable.Listener) {
	if at.TLS == nil {
		at.TLS = new(routetable.ListenerTLS)
		if v := l.validation(); v != nil && v.Mode == gateway.AllowInsecureFallback {
			at.TLS.AnyClientCert = true
		} else if v != nil {
			name := TableName(b.Region, l.gateway.Namespace, l.gateway.Name, strconv.Itoa(int(l.Port)), "client-ca")
			cas, _ := b.authorities(l.gateway, v)
			b.plan.AddSecret(l.gateway.Namespace, name, cas)
			at.TLS.ClientCA = "secret:" + name
			at.TLS.ClientCertRequired = true
		}
	}
	if ca, isSecret := strings.CutPrefix(at.TLS.ClientCA, "secret:"); isSecret {
		l.needs = append(l.needs, "secret/"+ca)
	}
	secrets, _ := b.certificates(l) // the certificates were checked before
	port := l.gateway.ports[l.Port]
	catchAll := port.hosts[""]
	// The fallback serves clients that ask for an unknown name.
	hasCatchAll := catchAll != nil && catchAll.isServed()
	isFallback := l == catchAll || (l.kind == "Gateway" && !hasCatchAll)
	for _, s := range secrets {
		files, needs := b.addSecret(s)
		l.needs = append(l.needs, needs...)
		if isFallback && !slices.Contains(at.TLS.Certificates, files) {
			at.TLS.Certificates = append(at.TLS.Certificates, files)
		}
	}
	if l.host != "" {
		b.bindCertificates(l, secrets, at.TLS)
	}
}

// bindCertificates makes a listener's hosts use its certificates, regardless of the other listeners on the port. If there
// are several certificates, the nodes choose by the server name and the client's algorithms.
func (b *builder) bindCertificates(l *listener, secrets []*corev1.Secret, to *routetable.ListenerTLS) {
	if to.HostCertificates == nil {
		to.HostCertificates = map[string][]routetable.CertificateFiles{}
	}
	for _, s := range secrets {
		files, _ := b.addSecret(s)
		to.HostCertificates[l.host] = append(to.HostCertificates[l.host], files)
		leaf, _ := b.Checker.Leaf(s)         // the certificates were checked before
		for _, name := range leaf.DNSNames { // an exact name wins over a wildcard
			name = strings.ToLower(name)
			isOtherHost := name != l.host && routetable.IsHostPattern(name)
			if len(secrets) > 1 && isOtherHost && l.gateway.ports[l.Port].owner(name) == l {
				to.HostCertificates[name] = append(to.HostCertificates[name], files)
				l.names = append(l.names, name)
			}
		}
	}
}

// validation returns how a Gateway verifies client certificates on a port, or nil if it does not verify them.
func (g *ourGateway) validation(at gateway.PortNumber) *gateway.FrontendTLSValidation {
	if g.Spec.TLS == nil || g.Spec.TLS.Frontend == nil {
		return nil
	}
	for i := range g.Spec.TLS.Frontend.PerPort {
		if p := &g.Spec.TLS.Frontend.PerPort[i]; p.Port == at {
			return p.TLS.Validation
		}
	}
	return g.Spec.TLS.Frontend.Default.Validation
}

// authorities returns the CA certificates that a Gateway trusts, and a problem if a reference cannot be resolved.
func (b *builder) authorities(g *ourGateway, v *gateway.FrontendTLSValidation) (all string, p *problem) {
	for i, ref := range v.CACertificateRefs {
		namespace := string(valueOr(ref.Namespace, gateway.Namespace(g.Namespace)))
		field := fmt.Sprintf("the Gateway's caCertificateRefs[%d]: ", i)
		reason := gateway.ListenerReasonInvalidCACertificateRef
		why := ""
		switch {
		case ref.Group != "" || ref.Kind != "ConfigMap":
			reason = gateway.ListenerReasonInvalidCACertificateKind
			why = string(ref.Kind) + " is no ConfigMap"
		// The grant is checked first, so that the error does not reveal whether the object exists.
		case !b.mayRefer("Gateway", g.Namespace, "ConfigMap", namespace, string(ref.Name)):
			reason = gateway.ListenerReasonRefNotPermitted
			why = fmt.Sprintf("no ReferenceGrant in %s lets a Gateway of %s use its ConfigMaps", namespace, g.Namespace)
		default:
			var found string
			found, why = b.authority(namespace, string(ref.Name))
			all += found
		}
		if why != "" {
			p = &problem{string(reason), field + why}
		}
	}
	return all, p
}

// authority returns the certificates that a ConfigMap has, or why there are none.
func (b *builder) authority(namespace, name string) (all, why string) {
	found := b.configMaps[namespace+"/"+name]
	if found == nil {
		return "", fmt.Sprintf("there is no ConfigMap %s/%s", namespace, name)
	}
	all = found.Data[certificates.CAKey]
	if err := certificates.CheckCAs(all); err != nil {
		return "", fmt.Sprintf("ConfigMap %s/%s: %v", namespace, name, err)
	}
	return strings.TrimSuffix(all, "\n") + "\n", ""
}

// clientCert is the client certificate that a Gateway presents to endpoints.
type clientCert struct {
	files routetable.CertificateFiles
	needs []string // objects of the mesh, by KIND/NAME
}

// addClientCert resolves the client certificate that a Gateway presents to endpoints.
func (b *builder) addClientCert(g *ourGateway) {
	if g.Spec.TLS == nil || g.Spec.TLS.Backend == nil || g.Spec.TLS.Backend.ClientCertificateRef == nil {
		return
	}
	ref := *g.Spec.TLS.Backend.ClientCertificateRef
	secret, p := b.certificate("Gateway", g.Namespace, ref, string(gateway.GatewayReasonInvalidClientCertificateRef))
	if p != nil {
		g.refs = &problem{p.reason, "spec.tls.backend.clientCertificateRef: " + p.message}
		return
	}
	g.clientCert = new(clientCert)
	g.clientCert.files, g.clientCert.needs = b.addSecret(secret)
}
