// Package boundsecret binds the credential of an upstream to the origins that may get it. The origins are part of the
// secret's content, so only a user who knows the credential can change them. A user who can only write routes cannot
// have the credential sent elsewhere, or in a header that the server returns.
package boundsecret

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/meshgw/meshgw/internal/files"
	"github.com/meshgw/meshgw/internal/text/textfile"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/canonical"
	"github.com/meshgw/meshgw/routetable/check"
)

// maxCredential is the length of the longest credential in bytes. Most servers accept no longer header.
const maxCredential = 8 << 10

// content is the JSON in a secret of the mesh.
type content struct {
	Origins        []string `json:"origins"`
	Headers        []string `json:"headers,omitempty"`
	AllowCustomTLS bool     `json:"allow_custom_tls,omitempty"`
	Credential     string   `json:"credential"`
}

// allowsHeader reports whether the credential may be sent in a header. Servers return the values of many other headers,
// such as Origin, or quote them in error messages.
func (c *content) allowsHeader(name string) bool {
	allowed := c.Headers
	if len(allowed) == 0 {
		allowed = []string{"authorization", "x-api-key", "api-key", "x-goog-api-key"}
	}
	return slices.ContainsFunc(allowed, func(header string) bool { return strings.EqualFold(header, name) })
}

// Bind returns the content of a secret that has the credential in file. If allowCustomTLS is true, upstreams may change
// how the certificates of the origins are verified. Without headers, the usual headers for credentials may carry it.
func Bind(file []byte, origins []string, allowCustomTLS bool, headers ...string) ([]byte, error) {
	text, err := textfile.Decode(file)
	if err != nil {
		return nil, errCredential // the error could quote the credential
	}
	c := content{
		Origins:        origins,
		Headers:        headers,
		AllowCustomTLS: allowCustomTLS,
		Credential:     textfile.Trim(string(text)),
	}
	if err := c.normalize(); err != nil {
		return nil, err
	}
	return json.Marshal(c)
}

// Load returns the credential of an upstream that has one. It fails unless all the endpoints may get the credential.
// It skips SRV names and endpoint sets, so call it again for each address that these resolve to.
func Load(
	secrets files.Secrets,
	upstream *routetable.CompiledUpstream,
	endpoints ...routetable.Address,
) (credential string, err error) {
	path := upstream.Spec.Credentials.Secret
	if !files.NamesSecret(path) {
		return "", errors.New("a credential must be a secret of the mesh")
	}
	data, err := secrets.Read(path, 0)
	if err != nil {
		return "", err
	}
	var c content
	if json.Unmarshal(data, &c) != nil || len(c.Origins) == 0 {
		return "", fmt.Errorf("%s is not bound to an origin: store it with meshgw secret put --origin URL", path)
	}
	if err := c.normalize(); err != nil {
		return "", fmt.Errorf("%s: %w", path, err)
	}
	if key := customVerification(upstream.TLS); key != "" && !c.AllowCustomTLS {
		return "", fmt.Errorf(
			"%s may not be sent with tls.%s: remove that key, or store the secret with --allow-custom-tls",
			path,
			key,
		)
	}
	if header := upstream.Spec.Credentials.Header; !c.allowsHeader(header) {
		return "", fmt.Errorf(
			"%s may not be sent in the header %s: to allow that, store the secret with --header %[2]s",
			path,
			header,
		)
	}
	for _, e := range endpoints {
		if !e.SRV && !e.Set && !slices.Contains(c.Origins, originOf(e)) {
			return "", fmt.Errorf("%s may not be sent to %s, because it is bound to %s",
				path, e.URL, strings.Join(c.Origins, ", "))
		}
	}
	return c.Credential, nil
}

var errCredential = fmt.Errorf(
	"expected a credential, which is one line of up to %d ASCII characters in a UTF-8 file",
	maxCredential,
)

// normalize checks c, and writes each origin with its port and in lower case.
func (c *content) normalize() error {
	isUnprintable := func(r rune) bool { return r < ' ' || r > '~' }
	if c.Credential == "" || len(c.Credential) > maxCredential || strings.ContainsFunc(c.Credential, isUnprintable) {
		return errCredential
	}
	if slices.ContainsFunc(c.Headers, func(name string) bool { return !check.IsToken(name) }) {
		return errors.New("expected the name of a header, such as x-auth-token, without a value")
	}
	origins := make([]string, len(c.Origins))
	for i, text := range c.Origins {
		var ok bool
		if origins[i], ok = parseOrigin(text); !ok {
			return errors.New(
				"expected an origin such as https://api.example.com or http://10.0.1.10:8000, without a path",
			)
		}
	}
	c.Origins = origins
	return nil
}

func parseOrigin(text string) (origin string, ok bool) {
	u, err := url.Parse(strings.ToLower(strings.TrimSuffix(text, "/")))
	if err != nil || u.String() != u.Scheme+"://"+u.Host || !canonical.IsHost(u.Hostname()) {
		return "", false
	}
	defaultPort, isHTTP := map[string]string{"http": "80", "https": "443"}[u.Scheme]
	port, err := strconv.ParseUint(cmp.Or(u.Port(), defaultPort), 10, 16)
	address := routetable.Address{TLS: u.Scheme == "https", Host: u.Hostname(), Port: int(port)}
	return originOf(address), isHTTP && err == nil && port > 0
}

// originOf returns the normalized origin of an endpoint. A unix socket has no host, so it matches no origin.
func originOf(e routetable.Address) string {
	scheme := "http://"
	if e.TLS {
		scheme = "https://"
	}
	return scheme + net.JoinHostPort(strings.ToLower(e.Host), strconv.Itoa(e.Port))
}

// customVerification returns a key of the TLS settings that changes which certificates are accepted, or "".
func customVerification(t routetable.UpstreamTLS) string {
	switch {
	case t.InsecureSkipVerify:
		return "insecure_skip_verify"
	case t.CA != "":
		return "ca"
	case t.ServerName != "":
		return "server_name"
	case t.SubjectAltNames != nil:
		return "subject_alt_names"
	}
	return ""
}
