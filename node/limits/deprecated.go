package limits

import (
	"context"
	"time"

	"github.com/meshgw/meshgw/api"
)

// Redact returns the answer of another node as Usage would return it.
//
// Deprecated: every supported node hides the values in its own answer.
func (l *Limiter) Redact(answer []api.LimitUse, asked string) (used []api.LimitUse) {
	forms := hiddenForms(l.Secret(), asked)
	for _, use := range answer {
		for i := range use.Keys {
			use.Keys[i].Of = hideValues(l.Secret(), use.Keys[i].Of)
		}
		use.Keys = matchingKeys(use.Name, use.Keys, asked, forms...)
		if use.Keys != nil {
			used = append(used, use)
		}
	}
	return used
}

// connectionsOnly is the reach.Network of a Limiter whose caller passes no monitor, as callers before Config.Reach did.
type connectionsOnly struct{ Mesh }

func (connectionsOnly) Ping(context.Context) map[string]bool { return nil }
func (connectionsOnly) MissesAnswers() bool                  { return false }
func (connectionsOnly) Unheard(time.Time) []string           { return nil }
