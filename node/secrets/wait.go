package secrets

import (
	"encoding/json"
	"fmt"

	"github.com/meshgw/meshgw/internal/state/confirm"
)

// ConfirmService is the service by which a node learns that another node has saved a change of a secret. The request
// has only the version of the change, because a secret can be too large for a call.
const ConfirmService = "secrets-confirm"

type change struct {
	Name    string `json:"name"`
	Version uint64 `json:"version"` // of the content or the removal
}

// ConfirmRequest returns the request by which other nodes confirm the last change of a secret.
func (s *Secrets) ConfirmRequest(name string) confirm.Request {
	body, _ := json.Marshal(change{name, s.values.Version(name)}) // a string and a number always encode
	return confirm.Request{Service: ConfirmService, Body: body, Flush: s.File.Flush}
}

// ServeConfirm answers a call of ConfirmService.
func (s *Secrets) ServeConfirm(request []byte) ([]byte, error) {
	var c change
	if err := json.Unmarshal(request, &c); err != nil {
		return nil, fmt.Errorf("decode change: %w", err)
	}
	return nil, s.Await(func() bool { return s.values.Version(c.Name) >= c.Version })
}
