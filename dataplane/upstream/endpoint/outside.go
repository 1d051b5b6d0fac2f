package endpoint

import (
	"bytes"
	"strings"

	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/internal/files"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/boundsecret"
)

// Credential is the header with which an endpoint's upstream authenticates. It belongs to the endpoint, and not to the
// request, so that it cannot reach a mirror, a gateway or another upstream.
type Credential struct {
	Name  string // in lower case
	Value string

	secret []byte // Value without its prefix
}

// shortestDistinctSecret is the length from which a secret does not appear in other headers by chance.
const shortestDistinctSecret = 12

// IsRevealedBy reports whether a header of a response repeats the credential.
func (c *Credential) IsRevealedBy(f message.Field) bool {
	return bytes.Contains(f.Value, c.secret) &&
		(len(c.secret) >= shortestDistinctSecret || message.EqualFold(f.Name, c.Name))
}

// DistinctSecret returns the credential without its prefix, or nil if it is so short that a body may contain it by
// chance. The caller must not change it.
func (c *Credential) DistinctSecret() []byte {
	if len(c.secret) < shortestDistinctSecret {
		return nil
	}
	return c.secret
}

// outsideSettings are an upstream's host_header and credentials, with the version of the secret.
type outsideSettings struct {
	sendsEndpointHost bool
	credentials       routetable.UpstreamCredentials
	secretVersion     uint64
}

func outsideSettingsOf(service *routetable.CompiledUpstream, secrets files.Secrets) outsideSettings {
	s := outsideSettings{sendsEndpointHost: service.SendsEndpointHost()}
	if c := service.Spec.Credentials; c != nil {
		s.credentials = *c
		s.secretVersion = secrets.Version(c.Secret)
	}
	return s
}

// configureOutside sets HostHeader and Credential. It disables the endpoint if it may not get the credential.
func (e *Endpoint) configureOutside(service *routetable.CompiledUpstream) {
	e.outside = outsideSettingsOf(service, e.node.Secrets)
	if service.SendsEndpointHost() {
		defaultPort := ":80"
		if e.Configured.TLS {
			defaultPort = ":443"
		}
		e.HostHeader = strings.TrimSuffix(e.Configured.HostPort, defaultPort)
	}
	c := service.Spec.Credentials
	if c == nil || e.Configured.SRV || e.Configured.Set { // a name that has resolved to no address gets no requests
		return
	}
	credential, err := boundsecret.Load(e.node.Secrets, service, e.Configured)
	if err != nil {
		e.Unusable = err.Error()
		e.node.Log.Error().
			Err(err).
			Str("upstream", service.Name).
			Str("endpoint", e.Configured.URL).
			Msg("endpoint disabled: cannot load its credential")
		return
	}
	e.Credential = &Credential{
		Name:   strings.ToLower(c.Header),
		Value:  c.Prefix + credential,
		secret: []byte(credential),
	}
}
