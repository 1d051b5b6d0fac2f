package programs

import (
	"os"
	"slices"
	"strings"
)

// ClearSettings removes the variables that configure meshgw and serf from the environment of this
// process, and so from the programs that it starts. A developer's shell may have them for a real
// mesh: with MESHGW_JOIN, for example, the nodes of a test would try to join that mesh.
func ClearSettings() {
	forTests := []string{"MESHGW_FULL", "MESHGW_HTTP2", "MESHGW_KILLS", "MESHGW_SHOTS"}
	for _, pair := range os.Environ() {
		name, _, _ := strings.Cut(pair, "=")
		prefix, _, found := strings.Cut(name, "_")
		if found && slices.Contains([]string{"MESHGW", "OTEL", "SERF"}, prefix) && !slices.Contains(forTests, name) {
			_ = os.Unsetenv(name) // fails only for a name that cannot be in the environment
		}
	}
}
