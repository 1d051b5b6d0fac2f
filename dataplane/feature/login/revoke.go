package login

import (
	"context"
	"net/url"
	"time"

	"github.com/meshgw/meshgw/internal/loop"
)

const (
	// revokeAfter is how long a browser has for the provider's logout page before the refresh token is revoked. Keycloak
	// ends its own session together with the last refresh token. Its logout page then finds no session, and so leaves the
	// user logged in at the identity provider behind it.
	revokeAfter = 30 * time.Second

	maxWaitingRevocations = 1024
)

// revocation is the refresh token of a login that has ended.
type revocation struct {
	client   client
	provider *provider
	token    string
	due      time.Time
}

// revoke revokes the refresh token of a session (RFC 7009). If the provider has a logout page, the revocation waits for
// revokeAfter, unless too many others are waiting.
func (m *method) revoke(s *session) {
	p, err := m.providers.get(m.source)
	if err != nil || !p.revokesSingleLogins() || s.Refused {
		return
	}
	r := revocation{m.client, p, s.RefreshToken, m.node.Now().Add(revokeAfter)}
	if m.spec.LogoutURL != "" || p.EndSessionURL != "" {
		select {
		case m.revocations <- r:
			return
		default:
		}
	}
	r.send(context.Background())
}

// revokesSingleLogins reports whether the provider can revoke one login's token. Google instead withdraws all that the
// user has granted to the project, which would end the logins on other devices, and the tokens of other applications.
func (d *document) revokesSingleLogins() bool {
	return d.RevocationURL != "" && d.IssuerURL != "https://accounts.google.com"
}

// sendRevocations sends each waiting revocation when it is due. When ctx ends, it sends the rest at once.
func (f *logins) sendRevocations(ctx context.Context) {
	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
		case r := <-f.revocations:
			for ctx.Err() == nil && f.node.Now().Before(r.due) {
				loop.Pause(ctx, time.Second)
			}
			r.send(context.Background())
		}
	}
	last, cancel := context.WithTimeout(context.Background(), awaitProviderAtLogout)
	defer cancel()
	for len(f.revocations) > 0 {
		(<-f.revocations).send(last)
	}
}

func (r revocation) send(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, awaitProviderAtLogout)
	defer cancel()
	form := url.Values{"token": {r.token}, "token_type_hint": {"refresh_token"}}
	if _, err := r.client.postForm(ctx, r.provider, r.provider.RevocationURL, form); err != nil {
		r.client.node.Log.Warn().Err(describeFormError("revocation", err)).Str("route", r.client.rule.Name).
			Msg("a login has ended, but its refresh token could not be revoked")
	}
}
