package limits

import (
	"encoding/json"

	"github.com/meshgw/meshgw/internal/part"
	"github.com/meshgw/meshgw/internal/state/saved"
)

// Part returns what the limits add to a node. It has no loop, because the limiter must stop in a fixed order.
func (a Admin) Part(state *State) part.Part {
	return part.Part{
		Name: "limits",
		States: []saved.Row{{
			Name:    StateName,
			State:   state,
			File:    state.File(),
			Receive: a.Limiter.Receive,
			// Without the secret in this state, a new node would count each client under another key than the mesh does.
			BeforeReady: true,
			Backup:      saved.BackedUp,
		}},
		Services: map[string]part.Service{
			UseService: func(key []byte) ([]byte, error) { return json.Marshal(a.OwnUse(string(key))) },
		},
		Calls: a.Calls(),
	}
}
