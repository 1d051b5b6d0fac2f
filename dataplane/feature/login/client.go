package login

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"golang.org/x/oauth2"

	"github.com/meshgw/meshgw/dataplane/protocol/problem"
	"github.com/meshgw/meshgw/internal/auth"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/loginspec"
)

// client is the gateway as a client of a provider, for one route.
type client struct {
	*logins
	source
	rule      *routetable.CompiledRoute
	kind      string // the method's key in the route file
	id        string
	secretRef string // the secret itself, secret:NAME, or empty
	url       string // the introspection endpoint, if the route names it
}

func (f *logins) loginClient(rule *routetable.CompiledRoute, l *loginspec.Login) client {
	return client{
		logins:    f,
		source:    sourceOf(l.Provider()),
		rule:      rule,
		kind:      "login",
		id:        l.ClientID,
		secretRef: l.ClientSecret,
	}
}

func (f *logins) introspectionClient(rule *routetable.CompiledRoute, i *loginspec.Introspect) client {
	c := client{
		logins:    f,
		source:    sourceOf(i.Provider()),
		rule:      rule,
		kind:      "introspect",
		id:        i.ClientID,
		secretRef: i.ClientSecret,
		url:       i.URL,
	}
	if i.URL != "" {
		c.document = ""
	}
	return c
}

func (c client) key() callKey { return callKey{c.source, c.id, c.kind} }

// secret returns the client secret. The secret is sent to a URL that the route's author chooses, and authors cannot
// otherwise read the secrets of the mesh. A route therefore gets no other kind of secret, and no secret of another
// provider. A program's route gets only that program's secrets.
func (c client) secret() (found auth.ClientSecret, err error) {
	name, isRef := strings.CutPrefix(c.secretRef, "secret:")
	if !isRef {
		return auth.ClientSecret{Issuer: c.Issuer, Secret: c.secretRef}, nil
	}
	content, program, ok := c.cfg.Secret(name)
	if !ok {
		return found, fmt.Errorf("the mesh has no secret %s", name)
	}
	if owner := c.rule.Program(); owner != "" && owner != program {
		return found, fmt.Errorf("secret %s does not belong to %s, which owns the route", name, owner)
	}
	stored, err := auth.DecodeClientSecret(content)
	switch {
	case err != nil:
		return found, fmt.Errorf("secret %s: %w", name, err)
	case stored.Issuer == "":
	case c.DiscoveryURL != "": // the document decides where the secret goes
		if originOf(c.DiscoveryURL) != originOf(stored.Issuer) {
			return found, fmt.Errorf(
				"secret %s is only for %.200q, and discovery_url names another server: store the secret again with --issuer %s",
				name,
				stored.Issuer,
				c.secretOwner(),
			)
		}
	case documentURL(stored.Issuer) != documentURL(c.Issuer):
		return found, fmt.Errorf(
			"secret %s is only for the issuer %.200q: correct issuer, or store the secret again with another --issuer",
			name,
			stored.Issuer,
		)
	case c.url != "" && originOf(c.url) != originOf(c.Issuer):
		return found, fmt.Errorf(
			"secret %s is only for its issuer, so url must have the scheme, host and port of the issuer",
			name,
		)
	}
	return stored, nil
}

// secretOwner returns the value of --issuer with which the client's secret should be stored.
func (c client) secretOwner() string {
	if c.DiscoveryURL != "" {
		return originOf(c.DiscoveryURL)
	}
	return c.Issuer
}

// hasProgramsSecret reports whether a program has stored the client secret, so that an operator should not replace it.
func (c client) hasProgramsSecret() bool {
	_, program, _ := c.cfg.Secret(strings.TrimPrefix(c.secretRef, "secret:"))
	return program != ""
}

// originOf returns the scheme, host and port of a URL.
func originOf(address string) string {
	u, err := url.Parse(address)
	if err != nil {
		return address
	}
	return u.Scheme + "://" + u.Host
}

// withSecret makes a call that needs the client's secret. A secret can be sent in a header or in the body, and the
// discovery document does not say which style this client is registered for. If the provider refuses one style,
// withSecret therefore tries the other, and remembers the style that works. call reports a refusal as an
// *oauth2.RetrieveError.
//
// Package oauth2 can try both styles too, but does so after any error, so it could use a refresh token twice.
func (c client) withSecret(p *provider, call func(secret string, inBody bool) error) error {
	stored, err := c.secret()
	if err != nil {
		return outageError{err}
	}
	if stored.Secret == "" {
		return call("", true)
	}
	inBody, isKnown := c.providers.secretStyle(c.key())
	if !isKnown {
		inBody = p.wantsSecretInBody()
	}
	err = call(stored.Secret, inBody)
	if blamesClient(err) || (!isKnown && mayBlameClient(err)) {
		inBody = !inBody
		// The second error counts only if the first error can have been caused by the wrong style alone.
		if second := call(stored.Secret, inBody); second == nil || (!isKnown && !blamesClient(second)) {
			err = second
		}
	}
	if err == nil {
		c.providers.setSecretStyle(c.key(), inBody)
	}
	return err
}

// postForm sends a form with the client's credentials to an endpoint, and returns the body of the answer. Any status
// but 200 is an *oauth2.RetrieveError.
func (c client) postForm(ctx context.Context, p *provider, endpoint string, form url.Values) (body []byte, err error) {
	err = c.withSecret(p, func(secret string, inBody bool) error {
		form := maps.Clone(form)
		if inBody {
			form.Set("client_id", c.id)
		}
		if inBody && secret != "" {
			form.Set("client_secret", secret)
		}
		request, err := http.NewRequestWithContext(ctx, http.MethodPost, endpoint, strings.NewReader(form.Encode()))
		if err != nil {
			return errors.New("the URL is malformed")
		}
		request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		request.Header.Set("Accept", "application/json")
		if !inBody {
			request.SetBasicAuth(url.QueryEscape(c.id), url.QueryEscape(secret)) // RFC 6749, section 2.3.1
		}
		body, err = p.send(request)
		return err
	})
	return body, err
}

// send makes one attempt for postForm.
func (p *provider) send(request *http.Request) ([]byte, error) {
	response, err := p.http.Do(request)
	if err != nil {
		return nil, errors.New(causeOf(err))
	}
	defer func() { _ = response.Body.Close() }()
	body, err := io.ReadAll(io.LimitReader(response.Body, maxIntrospection))
	switch {
	case response.StatusCode == http.StatusUnauthorized: // RFC 7662, section 2.3
		return nil, &oauth2.RetrieveError{Response: response, ErrorCode: "invalid_client"}
	case response.StatusCode != http.StatusOK:
		answer, _ := auth.ParseClaims(body) // the body may be anything
		return nil, &oauth2.RetrieveError{Response: response, ErrorCode: claims(answer).first("error")}
	}
	return body, err
}

// describeFormError describes an error of postForm without the body of the response. name is that of the endpoint.
func describeFormError(name string, err error) error {
	refusal, isAnswer := errors.AsType[*oauth2.RetrieveError](err)
	switch {
	case blamesClient(err):
		const format = "the %s endpoint answered with status %d; check client_id and client_secret"
		return fmt.Errorf(format, name, refusal.Response.StatusCode)
	case isAnswer:
		return fmt.Errorf("the %s endpoint answered with status %d", name, refusal.Response.StatusCode)
	}
	return fmt.Errorf("the %s endpoint failed: %w", name, err)
}

// outageError marks a failure that says nothing about the user.
type outageError struct{ error }

// isOutage reports whether a call has failed because the provider is unavailable or does not accept the gateway.
func isOutage(err error) bool {
	if refusal, ok := errors.AsType[*oauth2.RetrieveError](err); ok {
		status := refusal.Response.StatusCode
		return status >= 500 ||
			status == http.StatusTooManyRequests ||
			status == http.StatusRequestTimeout ||
			blamesClient(err) ||
			comesFromProxy(refusal)
	}
	_, isMarked := errors.AsType[outageError](err)
	_, isUnanswered := errors.AsType[*url.Error](err)
	// Package oauth2 has no types for a response that breaks off, or that is a maintenance page.
	return isMarked ||
		isUnanswered ||
		strings.HasPrefix(err.Error(), "oauth2: cannot fetch token") ||
		strings.HasPrefix(err.Error(), "oauth2: cannot parse json")
}

// comesFromProxy reports whether a response is that of a proxy that has no route to the provider, as during a restart.
// A response with an error code is the provider's, which may have deleted the user. The exceptions are the code of a
// meshgw in front of the provider, and the name of the status, which Spring's gateway puts in that field.
func comesFromProxy(e *oauth2.RetrieveError) bool {
	status := e.Response.StatusCode
	noRoute := []int{http.StatusNotFound, http.StatusMethodNotAllowed, http.StatusMisdirectedRequest}
	hasCode := !slices.Contains([]string{"", problem.NoRoute.String(), http.StatusText(status)}, e.ErrorCode)
	return !hasCode && (status/100 == 3 || slices.Contains(noRoute, status))
}

// isRefusal reports whether the provider has answered with an error that is not an outage. Providers agree neither on
// the status nor on the code of a refusal, and some send no code.
func isRefusal(err error) bool {
	_, isAnswer := errors.AsType[*oauth2.RetrieveError](err)
	return isAnswer && !isOutage(err)
}

// blamesClient reports whether the provider has complained about the gateway's own credentials.
func blamesClient(err error) bool {
	code := refusalCode(err)
	return code == "invalid_client" || code == "unauthorized_client"
}

// mayBlameClient reports whether a refusal is too vague to rule out the gateway's own credentials as its cause.
func mayBlameClient(err error) bool {
	return isRefusal(err) && (refusalCode(err) == "" || refusalCode(err) == "invalid_request")
}

// refusalCode returns the OAuth error code in err, or the empty string.
func refusalCode(err error) string {
	if refusal, ok := errors.AsType[*oauth2.RetrieveError](err); ok {
		return refusal.ErrorCode
	}
	return ""
}
