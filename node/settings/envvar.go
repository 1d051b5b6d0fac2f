package settings

import "strings"

// BareValue returns a value as its author meant it. "docker run --env-file" keeps the quotes around a value, and the line
// ends of Windows.
func BareValue(value string) string {
	value = strings.TrimRight(value, "\r")
	for _, quote := range []string{`"`, "'"} {
		inner, quoted := strings.CutPrefix(value, quote)
		if quoted && inner != "" && strings.Index(inner, quote) == len(inner)-1 {
			return strings.TrimSuffix(inner, quote)
		}
	}
	return value
}
