package login

import (
	"context"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"

	"golang.org/x/oauth2"

	"github.com/meshgw/meshgw/internal/auth"
)

// consult returns the claims of an ID token, which may be nil, together with those of the UserInfo endpoint. Many
// providers leave claims such as email out of the ID token. consult asks the endpoint only if the token lacks one of
// the wanted claims. The error is that of the endpoint, and the statements are valid in spite of it.
func (p *provider) consult(
	ctx context.Context,
	token *oauth2.Token,
	idToken claims,
	subject string,
	wanted []string,
) (statements, error) {
	if p.UserInfoURL == "" || !leavesOpen(idToken, wanted) {
		return statements{idToken: idToken}, nil
	}
	info, err := p.userInfo(ctx, token, subject)
	if err != nil {
		said := statements{idToken: idToken, userInfoIsDown: !refusesToken(err)}
		return said, fmt.Errorf("the UserInfo endpoint failed: %w", err)
	}
	return statements{idToken: idToken, userInfo: info}, nil
}

// recordUserInfo records the end of a successful login or refresh. err is the error of consult, which matters to the
// operator only if the session lacks a claim because of it.
func (c client) recordUserInfo(s *session, err error) {
	if len(s.Unconfirmed) == 0 {
		err = nil
	}
	c.providers.record(c, err)
}

// refusesToken reports whether an error has one of the statuses for an unsuitable access token (RFC 6750, section 3.1).
// Some providers always answer in this way if the token is for another API.
func refusesToken(err error) bool {
	status, _ := errors.AsType[statusError](err)
	return status == http.StatusBadRequest || status == http.StatusUnauthorized || status == http.StatusForbidden
}

// userInfo returns the claims that the UserInfo endpoint has for a subject. It does not use go-oidc, which rejects the
// whole answer if one standard claim has an unusual type, such as null or 1 in email_verified.
func (p *provider) userInfo(ctx context.Context, token *oauth2.Token, subject string) (claims, error) {
	response, err := p.get(ctx, p.UserInfoURL, token)
	if err != nil {
		return nil, err
	}
	defer func() { _ = response.Body.Close() }()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return nil, err
	}
	if mediaType, _, _ := mime.ParseMediaType(response.Header.Get("Content-Type")); mediaType == "application/jwt" {
		body, err = p.keys.VerifySignature(ctx, string(body))
		if err != nil {
			return nil, fmt.Errorf("the signed response cannot be verified: %s", causeOf(err))
		}
	}
	info, err := auth.ParseClaims(body)
	if err != nil {
		return nil, errUnexpectedBody
	}
	if claims(info).first("sub") != subject {
		return nil, errors.New("the response describes another user than the ID token")
	}
	return info, nil
}
