package admincalls

import (
	"errors"
	"regexp"
	"strings"

	"github.com/meshgw/meshgw/api"
)

var teamName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_-]{0,62}$`)

// CheckTeamName returns an error unless a team could have this name.
func CheckTeamName(name string) error {
	if !teamName.MatchString(name) {
		return errors.New("must be the name of a team: up to 63 letters, digits, dashes and underscores")
	}
	return nil
}

// TeamOfRole returns the team that a role names, with Team or TeamRead. For other roles, both results are zero.
func TeamOfRole(role string) (team string, kind Roles) {
	if name, ok := strings.CutPrefix(role, api.RoleTeamPrefix); ok && teamName.MatchString(name) {
		return name, Team
	}
	if name, ok := strings.CutPrefix(role, api.RoleTeamReadPrefix); ok && teamName.MatchString(name) {
		return name, TeamRead
	}
	return "", 0
}

// TeamParam declares the parameter team. The router adds it to every call that teams may make.
func TeamParam() Param {
	return Text("team", "Acts for this team, and so reaches only its objects. A team's token does not need it.").
		CheckedBy(CheckTeamName)
}

// Reaches reports whether the caller may see a route, upstream, limit or secret. A team reaches only the names with its
// prefix.
func (r *Request) Reaches(name string) bool {
	return r.Caller.Team == "" || strings.HasPrefix(name, r.Caller.Team+".")
}
