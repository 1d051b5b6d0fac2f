package secrets

import (
	"net/http"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/admincalls"
	"github.com/meshgw/meshgw/internal/state/saved"
	"github.com/meshgw/meshgw/routetable/replica"
)

// teamSource, followed by the team's name, is the source of a team's secrets. It shows that they are the team's even
// while the team is not declared.
const teamSource = "team:"

func (a Admin) list(r *admincalls.Request) (any, error) {
	return slices.DeleteFunc(a.Secrets.Secrets(), func(s api.Secret) bool { return !r.Reaches(s.Name) }), nil
}

// checkPrefix rejects a team's request for a secret of others, whether or not that secret exists.
func checkPrefix(r *admincalls.Request, name string) error {
	if r.Reaches(name) {
		return nil
	}
	const format = "name: the secrets of team %[1]s have names that begin with \"%[1]s.\", such as %[1]s.ca"
	return api.NewProblem(http.StatusUnprocessableEntity, format, r.Caller.Team)
}

// teamOf returns the team that gets the secret which r writes, or "" if no team does.
func (a Admin) teamOf(r *admincalls.Request, name string) (string, error) {
	if r.Caller.Team != "" {
		return r.Caller.Team, checkPrefix(r, name)
	}
	team, _, hasDot := strings.Cut(name, ".")
	switch {
	case !hasDot || !a.Routes.OfTeam(team).IsDeclared():
		return "", nil
	case r.Source() != "":
		const format = "name: the prefix \"%[1]s.\" belongs to team %[1]s, so a controller cannot use it"
		return "", api.NewProblem(http.StatusUnprocessableEntity, format, team)
	}
	return team, nil
}

// storeForTeam creates or replaces a team's secret.
func (a Admin) storeForTeam(ask api.SecretRequest, team string) (api.Secret, error) {
	s := a.Secrets
	if err := s.File.AwaitStart(); err != nil {
		return api.Secret{}, saved.Problem("secret "+ask.Name, err)
	}
	s.teamMu.Lock()
	defer s.teamMu.Unlock()
	count, size := 1, len(ask.Content)
	for name, content := range s.values.All() {
		if name != ask.Name && strings.HasPrefix(name, team+".") {
			count++
			size += len(content)
		}
	}
	if count > replica.MaxTeamObjects || size > replica.MaxTeamBytes {
		return api.Secret{}, api.NewProblem(
			http.StatusUnprocessableEntity,
			"team %s would have %d secrets with %d bytes, but may have up to %d with %d MiB",
			team, count, size, replica.MaxTeamObjects, replica.MaxTeamBytes>>20,
		)
	}
	return s.PutSecret(ask, teamSource+team)
}

// OfOthers returns the name of a secret that has a team's prefix and was not written for that team, or "".
func (s *Secrets) OfOthers(team string) string {
	for name := range s.values.All() {
		if !strings.HasPrefix(name, team+".") {
			continue
		}
		if v, _, exists := s.values.Find(name); exists && v.Source != teamSource+team {
			return name
		}
	}
	return ""
}
