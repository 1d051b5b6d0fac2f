package members

import (
	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/doctor"
)

// InitialKeyringFindings reports an initial keyring with which a new node could not join, as after a key rotation.
// problem is the result of InitialKeyringProblem.
func InitialKeyringFindings(problem string) []api.Finding {
	if problem == "" {
		return nil
	}
	return []api.Finding{{
		Code: "initial_keyring_outdated",
		What: doctor.Reporters + ": a new node could not join, because " + problem,
		Next: "meshgw keys export --help # put the keys into the initial keyring, or into its Kubernetes Secret",
	}}
}
