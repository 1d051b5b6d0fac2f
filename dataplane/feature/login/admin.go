package login

import (
	"cmp"
	"net/http"
	"strings"

	"github.com/meshgw/meshgw/api"
)

// maxUser is the length of the longest user name in bytes.
const maxUser = 1024

// logOutUser is the call of the admin API. It waits until all nodes have ended the logins.
func (f *logins) logOutUser(r *http.Request, caller string, decode func(any) error) (any, error) {
	var ask api.LogoutRequest
	if err := decode(&ask); err != nil {
		return nil, err
	}
	ask.User = strings.TrimSpace(ask.User)
	key := userKey(ask.User)
	service := logoutService
	var retireErr error
	switch {
	case ask.All && ask.User != "":
		return nil, api.NewProblem(http.StatusUnprocessableEntity, "all: cannot be combined with user")
	case ask.All:
		key = allLogins
		service = logoutAllService
		retireErr = f.retireKeys()
	case ask.User == "" || len(ask.User) > maxUser:
		return nil, api.NewProblem(
			http.StatusUnprocessableEntity,
			"user: expected a user's sub, email or preferred_username, of up to %d bytes",
			maxUser,
		)
	}
	change, err := f.ended.end(f.node.Now().UnixMilli(), key)
	err = cmp.Or(err, retireErr)
	confirmed, unconfirmed := f.node.Confirm(r.Context(), api.WaitOptions{}, service, change)
	if ask.All {
		f.node.Log.Info().
			Str("by", caller).
			Msg("ended all logins, and retired the keys of cookies and TLS session tickets")
	} else {
		f.node.Log.Info().Str("user", ask.User).Str("by", caller).Msg("ended the logins of a user")
	}
	f.count("logout", err == nil)
	if err != nil {
		return nil, api.NewProblem(
			http.StatusServiceUnavailable,
			"the logout is in effect, but may not survive a restart: %v",
			err,
		)
	}
	return api.Logout{User: ask.User, Confirmed: confirmed, Unconfirmed: unconfirmed}, nil
}

// logoutAllService is like logoutService, but also retires the node's keys. Whoever has stolen the keys could
// otherwise forge a later login, or a TLS session with the certificate of any client.
const logoutAllService = "logout-all"

func (f *logins) serveLogoutAll(change []byte) ([]byte, error) {
	retireErr := f.retireKeys()
	answer, err := f.ended.serve(change)
	return answer, cmp.Or(err, retireErr)
}

func (f *logins) retireKeys() error {
	f.cfg.RetireTicketKeys()
	return f.keys.Retire()
}
