package settings

import (
	"maps"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/internal/text/textfile"
)

// environment converts the result of os.Environ to a map.
func environment(environ []string) map[string]string {
	env := map[string]string{}
	for _, pair := range environ {
		if name, value, ok := strings.Cut(pair, "="); ok && strings.HasPrefix(name, envPrefix) {
			env[name] = BareValue(value)
		}
	}
	return env
}

// mistypedVariables returns a warning for each variable that looks like a misspelt one. Others are no
// mistake: Kubernetes sets some for a service called meshgw, such as MESHGW_SERVICE_HOST.
func mistypedVariables(env map[string]string) (warnings []string) {
	// All of these but CONFIG are for other commands.
	known := map[string]struct{}{"CONFIG": {}, "TOKEN": {}, "TOKEN_COMMAND": {}, "CA": {}, "CERT": {}, "KEY": {}}
	for _, s := range settings() {
		known[strings.TrimPrefix(s.Env(), envPrefix)] = struct{}{}
	}
	for _, name := range slices.Sorted(maps.Keys(env)) {
		if meant := textfile.DidYouMean(strings.TrimPrefix(name, envPrefix), known); meant != "" {
			warnings = append(warnings, name+" is not used"+strings.Replace(meant, `"`, `"`+envPrefix, 1))
		}
	}
	return warnings
}
