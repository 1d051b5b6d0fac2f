package setup

import (
	"slices"
	"strings"

	"github.com/meshgw/meshgw/node/settings"
)

// environ returns the variables with which the new settings are validated. It leaves out those that must not change
// what the command writes:
//
//   - MESHGW_ADMIN may name another node, and the caller has already resolved MESHGW_CONFIG.
//   - The command decides where the node's credentials are.
//   - A flag wins over its variable, also after the flag's value has moved to the settings file.
func (o Options) environ() []string {
	ownFlags := []string{"admin", "config", "keyring", "mesh-auto", "mesh-ca", "mesh-cert", "mesh-key"}
	var ignored []string
	for _, flag := range ownFlags {
		ignored = append(ignored, settings.Setting{Flag: flag}.Env())
	}
	for flag := range o.Flags {
		ignored = append(ignored, settings.Setting{Flag: flag}.Env())
	}
	return slices.DeleteFunc(slices.Clone(o.Environ), func(pair string) bool {
		name, _, _ := strings.Cut(pair, "=")
		return !strings.HasPrefix(name, "MESHGW_") || slices.Contains(ignored, name)
	})
}
