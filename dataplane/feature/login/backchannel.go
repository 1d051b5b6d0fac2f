package login

import (
	"errors"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/feature"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/dataplane/protocol/problem"
	"github.com/meshgw/meshgw/internal/auth"
)

// maxLogoutBody is the size of the largest back-channel request in bytes.
const maxLogoutBody = 2 * auth.MaxTokenSize

// backchannel ends the logins that a provider's logout token names (OpenID Connect Back-Channel Logout).
func (f *logins) backchannel(x *exchange.Exchange, methods []*method) *feature.Response {
	if string(x.Method) != http.MethodPost {
		return rejectMethod(x, "POST")
	}
	body := x.Buffered
	if x.Body != nil {
		body, _ = io.ReadAll(io.LimitReader(x.Body, maxLogoutBody)) // a token that is cut off is not valid
	}
	form, _ := url.ParseQuery(string(body))
	keys, err := f.keysOfLogoutToken(methods, form.Get("logout_token"))
	if err != nil {
		f.count("backchannel_logout", false)
		x.Result.Reject(problem.Error{
			Code:   problem.BadRequest,
			Detail: "The logout token is not valid: " + err.Error() + ".",
		})
		return nil
	}
	_, err = f.ended.end(f.node.Now().UnixMilli(), keys...)
	f.count("backchannel_logout", err == nil)
	if err != nil {
		x.Result.Reject(problem.Error{
			Code:   problem.LoginFailed,
			Status: http.StatusServiceUnavailable,
			Detail: "The logout is in effect, but could not be saved.",
		})
		return nil
	}
	return &feature.Response{Status: http.StatusOK, Fields: message.Append(nil, "cache-control", []byte("no-store"))}
}

// keysOfLogoutToken verifies a logout token, and returns the keys of the logins that it ends.
func (f *logins) keysOfLogoutToken(methods []*method, raw string) ([]string, error) {
	if strings.Count(raw, ".") != 2 {
		return nil, errors.New("expected a signed JWT in the form field logout_token")
	}
	unverified := unverifiedClaims(raw) // they only choose the client that verifies the token
	at := slices.IndexFunc(methods, func(m *method) bool {
		return slices.Contains(unverified["iss"], m.Issuer) && slices.Contains(unverified["aud"], m.id)
	})
	if at < 0 {
		return nil, errors.New("no route of this host has its issuer and audience")
	}
	m := methods[at]
	p, err := f.providers.get(m.source)
	if err != nil {
		return nil, errors.New("the provider's discovery document cannot be loaded")
	}
	ctx, cancel := p.context()
	defer cancel()
	token, err := m.verifier(p).VerifyLogout(ctx, raw)
	switch {
	case err != nil:
		return nil, errors.New(causeOf(err))
	case token.SessionID != "":
		return m.limitKeys(token.Subject, m.claimKey("sid", token.SessionID)), nil
	}
	return []string{m.claimKey("sub", token.Subject)}, nil
}
