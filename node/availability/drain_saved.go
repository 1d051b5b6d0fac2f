package availability

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/meshgw/meshgw/node/members/calls"
)

// keptDrainFile exists while the node has a drain that outlasts restarts.
const keptDrainFile = "drain.json"

// KeptDrainService is called by other nodes. It returns a keptDrainAnswer.
const KeptDrainService = "kept-drain"

// keptDrain is the content of keptDrainFile.
type keptDrain struct {
	Node  string    `json:"node"`
	Since time.Time `json:"since"`
	By    string    `json:"by,omitempty"`
}

type keptDrainAnswer struct {
	Kept  bool   `json:"kept"`
	Error string `json:"error,omitempty"` // why the file could not be written or removed at the last attempt
}

// restoreDrain drains a starting node whose drain was kept. A damaged file still counts, because the node may be
// unreachable for clients. The file of another node, as on a cloned machine, does not count.
func (a *Manager) restoreDrain() {
	if !a.self.Dir.Exists(keptDrainFile) {
		return
	}
	saved := keptDrain{Node: a.self.Config.Node.Name, Since: a.self.Now()}
	if data, err := a.self.Dir.Read(keptDrainFile); err == nil {
		_ = json.Unmarshal(data, &saved) // the defaults stay
	}
	if saved.Node != a.self.Config.Node.Name {
		return
	}
	a.rotation.kept.Store(&keptDrainAnswer{Kept: true})
	a.rotation.setDrained(true, saved.Since)
	a.rotation.setBy(saved.By)
	a.plane.SetDraining(true)
	a.self.Log.Warn().Time("since", saved.Since).Str("by", saved.By).Msg("this node stays drained until meshgw undrain")
}

// keepDrain saves a drain before it begins. The caller holds Rotation.changeMu.
func (a *Manager) keepDrain(by string) error {
	since, _ := a.rotation.Drained()
	if since.IsZero() {
		since = a.self.Now()
	}
	drain := keptDrain{Node: a.self.Config.Node.Name, Since: since.UTC(), By: by}
	if err := a.self.Dir.WriteJSON(keptDrainFile, drain); err != nil {
		err = fmt.Errorf("the drain cannot be saved: %w", err)
		a.rotation.kept.Store(&keptDrainAnswer{Kept: a.rotation.IsKept(), Error: err.Error()})
		return err
	}
	a.rotation.kept.Store(&keptDrainAnswer{Kept: true})
	return nil
}

// forgetDrain removes a kept drain from the disk. The caller holds Rotation.changeMu.
func (a *Manager) forgetDrain() error {
	if !a.rotation.IsKept() {
		return nil
	}
	if err := a.self.Dir.Delete(keptDrainFile); err != nil {
		err = fmt.Errorf("it is back in rotation, but a restart would drain it again: %w", err)
		a.rotation.kept.Store(&keptDrainAnswer{Kept: true, Error: err.Error()})
		return err
	}
	a.rotation.kept.Store(&keptDrainAnswer{})
	return nil
}

// IsKept reports whether the drain of this node outlasts a restart.
func (r *Rotation) IsKept() bool { return r.kept.Load().Kept }

// ServeKeptDrain answers a call of KeptDrainService.
func (r *Rotation) ServeKeptDrain([]byte) ([]byte, error) { return json.Marshal(r.kept.Load()) }

// askKeptDrain asks another node whether its drain is kept. Without an answer, the drain does not count as kept.
func (a *Manager) askKeptDrain(ctx context.Context, name string) (answer keptDrainAnswer) {
	ctx, cancel := context.WithTimeout(ctx, calls.Timeout)
	defer cancel()
	if data, err := a.call(ctx, name, KeptDrainService, nil); err == nil {
		_ = json.Unmarshal(data, &answer)
	}
	return answer
}
