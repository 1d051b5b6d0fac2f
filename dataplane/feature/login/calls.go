package login

import (
	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/admincalls"
	"github.com/meshgw/meshgw/internal/state/datastate"
)

func (f *logins) calls() []admincalls.Call {
	return admincalls.Group("Logins", []admincalls.Call{
		{
			Pattern: "POST /v1/features/login/logout", ID: "logOut", Roles: admincalls.Write,
			Needs: datastate.Empty,
			About: "End all logins of a user, or of all users. The call waits a few seconds at most for the other " +
				"nodes, and lists the late nodes in `unconfirmed`.",
			Body: api.LogoutRequest{}, Result: api.Logout{},
			Statuses: admincalls.Statuses{
				422: "The user is empty or too long, or is combined with `all`.",
				503: "The logout is in effect, but could not be saved.",
			},
			Audit:  admincalls.NamesNothing(), // a node cannot know whether the user exists
			Handle: admincalls.WithDecoder(f.logOutUser),
		},
	})
}
