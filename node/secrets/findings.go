package secrets

import (
	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/doctor"
)

// Findings reports the objects that cannot use the current content of their secrets.
func (s *Secrets) Findings() []api.Finding { return Findings(s.Problems()) }

// Findings describes the result of Secrets.Problems for the doctor.
func Findings(problems []string) []api.Finding {
	const next = "meshgw secret list # then write the right content: meshgw secret put NAME FILE"
	return doctor.Each("secret_unusable", problems, next)
}
