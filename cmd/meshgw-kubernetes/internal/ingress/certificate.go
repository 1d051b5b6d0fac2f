package ingress

import (
	"crypto/x509"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/meshgw/meshgw/routetable"

	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/certificates"
	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/derive"
)

// certificate is a valid certificate in a Secret.
type certificate struct {
	secret *corev1.Secret
	leaf   *x509.Certificate
}

// covers reports whether a certificate is meant for a host. c may be nil. Like ingress-nginx, it also accepts the common name.
func (c *certificate) covers(host string) bool {
	if c == nil {
		return false
	}
	byName := x509.Certificate{DNSNames: []string{c.leaf.Subject.CommonName}}
	return c.leaf.VerifyHostname(host) == nil || (len(c.leaf.DNSNames) == 0 && byName.VerifyHostname(host) == nil)
}

// chooser chooses the certificate of each host.
type chooser struct {
	*builder
	valid       map[string]*certificate   // by NAMESPACE/NAME of the Secret
	byNamespace map[string][]*certificate // the certificates that the Ingresses of each namespace name
	fallback    *certificate              // the default certificate, or nil
}

// certificates returns the TLS settings of the HTTPS listener.
func (b *builder) certificates() *routetable.ListenerTLS {
	c := b.newChooser()
	fallback := c.files(c.fallback)
	out := &routetable.ListenerTLS{
		Certificates:     []routetable.CertificateFiles{fallback},
		HostCertificates: map[string][]routetable.CertificateFiles{},
	}
	var unbound []string
	for _, s := range b.sortedServers() {
		if s.host == anyHost {
			for _, found := range c.namedBy(s.owner().objects) {
				out.Certificates = append(out.Certificates, c.files(found))
			}
		}
		for _, host := range append(s.hosts(), s.www) {
			if host == "" || host == anyHost {
				continue
			}
			if found := c.choose(s, host); found != nil {
				out.HostCertificates[host] = []routetable.CertificateFiles{c.files(found)}
			} else {
				unbound = append(unbound, host)
			}
		}
	}
	for _, host := range unbound { // must not get the certificate of a wildcard or of the rules without a host
		if len(out.Certificates) > 1 || hasWider(out.HostCertificates, host) {
			out.HostCertificates[host] = []routetable.CertificateFiles{fallback}
		}
	}
	b.addClientCAs(out)
	b.addClaims(out, unbound)
	return out
}

// addClaims records in the plan which host each entry of the listener exists for, the oldest host first. An entry that only
// stops a host from inheriting a wildcard's certificate or CA counts against the wildcard.
func (b *builder) addClaims(tls *routetable.ListenerTLS, unbound []string) {
	hasOwn := map[string]bool{anyHost: len(tls.Certificates) > 1 || tls.ClientCA != ""}
	narrower := map[string][]string{}
	for host := range tls.HostCertificates {
		hasOwn[host] = true
	}
	for _, host := range unbound {
		hasOwn[host] = false
	}
	for host, ca := range tls.HostClientCAs {
		hasOwn[host] = hasOwn[host] || ca != routetable.NoClientCA
	}
	for host, isOwn := range hasOwn {
		for _, wider := range widerHosts(host) {
			if !isOwn && hasOwn[wider] {
				narrower[wider] = append(narrower[wider], host)
			}
		}
	}
	servers := slices.DeleteFunc(b.sortedServers(), func(s *server) bool { return len(s.shares) == 0 })
	slices.SortStableFunc(servers, func(s, o *server) int {
		return s.owner().objects[0].place - o.owner().objects[0].place
	})
	for _, s := range servers {
		for _, host := range append(s.hosts(), s.www) {
			if hasOwn[host] {
				claim := derive.Claim{Namespace: s.owner().namespace, Host: host, Others: narrower[host]}
				b.plan.AddClaim(b.listener(httpsPort), claim)
			}
		}
	}
}

func hasWider[V any](byHost map[string]V, host string) bool {
	return slices.ContainsFunc(widerHosts(host), func(wider string) bool {
		_, found := byHost[wider]
		return found
	})
}

// addClientCAs makes the listener request client certificates for the hosts that need them, and for no other host.
func (b *builder) addClientCAs(to *routetable.ListenerTLS) {
	cas := map[string]string{}
	crls := map[string]string{}
	for _, s := range b.servers {
		for _, host := range s.hosts() {
			if s.clientCA != "" {
				cas[host] = s.clientCA
			}
			if s.clientCRL != "" {
				crls[host] = s.clientCRL
			}
		}
	}
	for _, s := range b.servers {
		for _, host := range append(s.hosts(), s.www) {
			if host != "" && cas[host] == "" && hasWider(cas, host) {
				cas[host] = routetable.NoClientCA
			}
		}
	}
	to.ClientCA = cas[anyHost]
	to.ClientCRL = crls[anyHost]
	delete(cas, anyHost)
	delete(crls, anyHost)
	to.HostClientCAs = cas
	to.HostClientCRLs = crls
}

// newChooser reads the certificates that Ingresses and the options name, and reports those that cannot be used.
func (b *builder) newChooser() *chooser {
	c := &chooser{builder: b, valid: map[string]*certificate{}, byNamespace: map[string][]*certificate{}}
	for _, o := range b.objects {
		for i, entry := range o.Spec.TLS {
			key := o.Namespace + "/" + entry.SecretName
			if entry.SecretName == "" || c.valid[key] != nil {
				continue
			}
			if why := c.read(key); why != "" {
				o.tell(fmt.Sprintf("spec.tls[%d]", i), "%s", why)
			} else if c.valid[key] != nil {
				c.byNamespace[o.Namespace] = append(c.byNamespace[o.Namespace], c.valid[key])
			}
		}
	}
	if b.DefaultCertificate != "" {
		if why := c.read(b.DefaultCertificate); why != "" {
			b.config.note("--default-ssl-certificate", Ignored, why)
		}
		c.fallback = c.valid[b.DefaultCertificate]
	}
	return c
}

// read adds a Secret to the valid certificates, or returns why it cannot be used.
func (c *chooser) read(key string) (why string) {
	s := c.secrets[key]
	switch {
	case s == nil && c.IsPart:
		return ""
	case s == nil:
		return "there is no Secret " + key + " yet"
	}
	leaf, err := c.Checker.Leaf(s)
	if err != nil {
		return fmt.Sprintf("Secret %s: %v", key, err)
	}
	c.valid[key] = &certificate{s, leaf}
	return ""
}

// namedBy returns the valid certificates that some Ingresses name.
func (c *chooser) namedBy(objects []*object) (all []*certificate) {
	for _, o := range objects {
		for _, entry := range o.Spec.TLS {
			if found := c.valid[o.Namespace+"/"+entry.SecretName]; found != nil && !slices.Contains(all, found) {
				all = append(all, found)
			}
		}
	}
	return all
}

// choose returns the certificate for one name of a server, or nil if it gets the default certificate. A namespace that
// does not own the host provides the certificate only if the host would otherwise have no valid certificate.
func (c *chooser) choose(s *server, host string) *certificate {
	owner := s.owner()
	found, isNamed := c.ofShare(owner, host)
	if found == nil && !c.fallback.covers(host) {
		found = firstCovering(c.byNamespace[owner.namespace], host)
	}
	for _, guest := range s.shares[min(1, len(s.shares)):] {
		switch theirs, isTheirs := c.ofShare(guest, host); {
		case owner.hasTLS || found != nil: // ingress-nginx also prefers the older Ingress
		case !c.fallback.covers(host):
			found = theirs
			isNamed = isNamed || isTheirs
		case theirs != nil:
			guest.objects[0].tell(
				"spec.tls",
				"namespace %s owns the host %s, which keeps the default certificate",
				owner.namespace,
				host,
			)
		}
	}
	lacksDefault := c.DefaultCertificate != "" && c.secrets[c.DefaultCertificate] == nil
	isUnknown := c.IsPart && (isNamed || lacksDefault)
	if found == nil && c.fallback == nil && !isUnknown {
		for _, o := range owner.objects {
			if len(o.Spec.TLS) > 0 && host == s.host && !s.isPassthrough {
				o.tell(
					"spec.tls",
					"no certificate is valid for %s, so clients get a self-signed certificate: name a Secret, or set --default-ssl-certificate",
					host,
				)
			}
		}
	}
	return found
}

// ofShare returns the certificate that the Ingresses of a namespace have for a host, or nil. isNamed reports whether
// they name a Secret that may be meant for the host.
func (c *chooser) ofShare(sh *share, host string) (found *certificate, isNamed bool) {
	for _, o := range sh.objects {
		for _, entry := range o.Spec.TLS {
			isNamed = isNamed || entry.SecretName != ""
			listsHost := slices.ContainsFunc(entry.Hosts, func(h string) bool { return strings.EqualFold(h, host) })
			if named := c.valid[o.Namespace+"/"+entry.SecretName]; listsHost && named.covers(host) {
				return named, true
			}
		}
	}
	return firstCovering(c.namedBy(sh.objects), host), isNamed
}

// firstCovering returns the first certificate that lists a host, or else the first that covers it, or nil.
func firstCovering(all []*certificate, host string) *certificate {
	i := slices.IndexFunc(all, func(c *certificate) bool { return slices.Contains(c.leaf.DNSNames, host) })
	if i < 0 {
		i = slices.IndexFunc(all, func(c *certificate) bool { return c.covers(host) })
	}
	if i < 0 {
		return nil
	}
	return all[i]
}

// files adds a certificate to the mesh secrets, and returns how the table refers to it. If found is nil, the certificate is
// self-signed.
func (c *chooser) files(found *certificate) routetable.CertificateFiles {
	if found == nil {
		if c.selfSigned == nil {
			c.selfSigned = certificates.SelfSigned()
		}
		cert := c.name("_self-signed", "cert")
		key := c.name("_self-signed", "key")
		c.plan.Secrets[cert] = c.selfSigned.Cert
		c.plan.Secrets[key] = c.selfSigned.Key
		return routetable.CertificateFiles{Cert: "secret:" + cert, Key: "secret:" + key}
	}
	s := found.secret
	return routetable.CertificateFiles{
		Cert: c.addSecret(s, "cert", string(s.Data[corev1.TLSCertKey])),
		Key:  c.addSecret(s, "key", string(s.Data[corev1.TLSPrivateKeyKey])),
	}
}
