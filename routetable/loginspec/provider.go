package loginspec

import (
	"cmp"
	"fmt"
	"net/url"
	"strings"

	"github.com/meshgw/meshgw/routetable/check"
)

// Provider says how the nodes reach an issuer of tokens. The methods jwt, introspect and login all describe their
// provider with these three keys.
type Provider struct {
	Issuer       string
	DiscoveryURL string // if empty, the discovery document is below Issuer
	CA           string // a file or secret:NAME; if empty, the system's CAs verify the provider
}

// Provider returns the provider at which users log in.
func (l *Login) Provider() Provider { return Provider{l.Issuer, l.DiscoveryURL, l.CA} }

// Provider returns the provider that is asked about tokens.
func (i *Introspect) Provider() Provider { return Provider{i.Issuer, i.DiscoveryURL, i.CA} }

// DocumentURL returns the URL of the discovery document.
func (p Provider) DocumentURL() string {
	return cmp.Or(p.DiscoveryURL, strings.TrimSuffix(p.Issuer, "/")+"/.well-known/openid-configuration")
}

// CheckDocument returns an error if a discovery document belongs to another issuer, or if one of its endpoints is less
// secure than the document itself. An endpoint may be empty.
func (p Provider) CheckDocument(issuer string, endpoints ...string) error {
	if issuer != p.Issuer {
		return fmt.Errorf("the provider calls itself %.200q: set issuer to exactly that value", issuer)
	}
	allowsHTTP := !strings.HasPrefix(p.DocumentURL(), "https:")
	for _, address := range endpoints {
		// Parse rejects control characters, which must not reach a header.
		u, err := url.Parse(address)
		isUsable := err == nil && (u.Scheme == "https" || (u.Scheme == "http" && allowsHTTP))
		if address != "" && !isUsable {
			return fmt.Errorf("the document names the endpoint %.200q, which is not an https:// URL", address)
		}
	}
	return nil
}

// Validate reports every mistake, by the path of its field.
func (p Provider) Validate(report check.Reporter) {
	base, _, isDocument := strings.Cut(p.Issuer, "/.well-known/")
	if !isURL(p.Issuer) || strings.ContainsAny(p.Issuer, "?#") {
		report("issuer", "expected a URL without a query, such as https://id.example.com, got %q", p.Issuer)
	} else if isDocument {
		report("issuer", "expected the issuer and not its discovery document: write %s", base)
	}
	if p.DiscoveryURL != "" && !isURL(p.DiscoveryURL) {
		report("discovery_url", "expected an http:// or https:// URL")
	}
	p.ValidateCA(report)
}

// ValidateCA is the part of Validate that also applies if no discovery document is read.
func (p Provider) ValidateCA(report check.Reporter) {
	if p.CA == "secret:" || len(p.CA) > maxText || strings.Contains(p.CA, "\n") {
		report("ca", "expected the path of a PEM file, or secret:NAME")
	}
}
