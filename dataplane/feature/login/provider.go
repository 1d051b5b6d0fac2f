package login

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"github.com/meshgw/meshgw/routetable/loginspec"
)

// providerTimeout bounds all the calls of one step, such as a refresh.
const providerTimeout = 10 * time.Second

// source says how to reach a provider.
type source struct {
	loginspec.Provider
	document string // the URL of the discovery document; empty if the route names its only endpoint itself
}

func sourceOf(p loginspec.Provider) source { return source{p, p.DocumentURL()} }

// documentURL returns where an issuer publishes its discovery document.
func documentURL(issuer string) string { return loginspec.Provider{Issuer: issuer}.DocumentURL() }

// provider is what an issuer's discovery document says. It is immutable.
type provider struct {
	document
	keys oidc.KeySet
	http *http.Client
}

// document is a discovery document.
type document struct {
	oidc.ProviderConfig
	EndSessionURL    string   `json:"end_session_endpoint"`
	IntrospectionURL string   `json:"introspection_endpoint"`
	RevocationURL    string   `json:"revocation_endpoint"`
	AuthMethods      []string `json:"token_endpoint_auth_methods_supported"`
	PromisesIssuer   any      `json:"authorization_response_iss_parameter_supported"` // some providers quote their booleans
}

// sendsIssuer reports whether every answer of the login page has the parameter iss (RFC 9207).
func (d *document) sendsIssuer() bool { return d.PromisesIssuer == true || d.PromisesIssuer == "true" }

func (d *document) wantsSecretInBody() bool {
	return slices.Contains(d.AuthMethods, "client_secret_post") &&
		!slices.Contains(d.AuthMethods, "client_secret_basic")
}

// context returns the context for the calls of one step. A step goes on if its client leaves, because the provider
// may have used up a code or a refresh token by then.
func (p *provider) context() (context.Context, context.CancelFunc) {
	return context.WithTimeout(oidc.ClientContext(context.Background(), p.http), providerTimeout)
}

func discover(ctx context.Context, from source, client *http.Client) (*provider, error) {
	p := &provider{http: client}
	if from.document == "" {
		return p, nil
	}
	if err := p.fetch(ctx, from.document); err != nil {
		return nil, err
	}
	endpoints := []string{p.AuthURL, p.TokenURL, p.UserInfoURL, p.JWKSURL, p.EndSessionURL, p.IntrospectionURL}
	if err := from.CheckDocument(p.IssuerURL, endpoints...); err != nil {
		return nil, err
	}
	if from.CheckDocument(p.IssuerURL, p.RevocationURL) != nil { // logins work without this endpoint
		p.RevocationURL = ""
	}
	p.Algorithms = slices.DeleteFunc(p.Algorithms, func(name string) bool {
		return name == "none" || strings.HasPrefix(name, "HS")
	})
	slow := *client
	slow.Transport = &paced{RoundTripper: slow.Transport}
	p.keys = oidc.NewRemoteKeySet(oidc.ClientContext(ctx, &slow), p.JWKSURL) // the key set outlives ctx
	return p, nil
}

// fetch reads the discovery document. go-oidc can read it only from the issuer's own address.
func (p *provider) fetch(ctx context.Context, address string) error {
	response, err := p.get(ctx, address, nil)
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }()
	if json.NewDecoder(response.Body).Decode(&p.document) != nil {
		return errUnexpectedBody
	}
	return nil
}

var errUnexpectedBody = errors.New("the response is not the expected JSON")

// statusError is the status of a response that should have had the status 200.
type statusError int

func (e statusError) Error() string { return fmt.Sprintf("status %d", int(e)) }

// get returns the response to a GET request, if its status is 200. The caller closes the body. token may be nil.
func (p *provider) get(ctx context.Context, address string, token *oauth2.Token) (*http.Response, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return nil, errors.New("the URL is malformed")
	}
	if token != nil {
		token.SetAuthHeader(request)
	}
	response, err := p.http.Do(request)
	if err != nil {
		return nil, errors.New(causeOf(err))
	}
	if response.StatusCode != http.StatusOK {
		_ = response.Body.Close()
		return nil, statusError(response.StatusCode)
	}
	return response, nil
}

// causeOf returns the text of an error of a call, without the URL and without the body of a response. The
// address may be that of an internal service, whose responses the author of a route must not read.
func causeOf(err error) string {
	if failed, ok := errors.AsType[*url.Error](err); ok {
		return failed.Err.Error()
	}
	text := err.Error()
	if before, after, ok := strings.Cut(text, "get keys failed: "); ok {
		return before + "status " + after[:min(3, len(after))]
	}
	text, _, _ = strings.Cut(text, "failed to decode keys")
	return fmt.Sprintf("%.300s", strings.TrimPrefix(text, "oidc: "))
}
