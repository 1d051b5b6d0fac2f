package routefile

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/canonical"
)

// filePrefix begins a reference to a file, ${file:PATH}.
const filePrefix = "file:"

// expand replaces ${NAME} and ${NAME:-default} by environment variables, and ${file:PATH} by the content
// of a file. env returns both; it gets file:PATH for a file. $${ is an escaped ${. Placeholders, which
// have a dot in their name, stay.
func expand(text string, env func(string) (string, bool)) (out string, placeholders bool, err error) {
	if !strings.Contains(text, "${") {
		return text, false, nil
	}
	var b strings.Builder
	for {
		i := strings.Index(text, "${")
		if i < 0 {
			b.WriteString(text)
			return b.String(), placeholders, nil
		}
		if i > 0 && text[i-1] == '$' {
			b.WriteString(text[:i-1] + "${")
			text = text[i+2:]
			continue
		}
		reference, rest, closed := strings.Cut(text[i+2:], "}")
		if closed && routetable.IsPlaceholder(reference) {
			b.WriteString(text[:i+3+len(reference)])
			text, placeholders = rest, true
			continue
		}
		if closed && strings.HasPrefix(reference, filePrefix) {
			value, err := fileValue(reference, env)
			if err != nil {
				return "", false, err
			}
			b.WriteString(text[:i] + value)
			text = rest
			continue
		}
		name, fallback, hasDefault := strings.Cut(reference, ":-")
		if !closed || !isEnvName(name) {
			return "", false, fmt.Errorf("expected ${NAME} or ${NAME:-default}; write $${ for the text ${")
		}
		if env == nil {
			return "", false, fmt.Errorf("${%s}: the gateway does not read environment variables for files sent through the API. Insert the value first", name)
		}
		value, set := env(name)
		switch {
		case hasDefault && value == "":
			value = fallback
		case !set:
			return "", false, fmt.Errorf("environment variable %s is not set: set it, or give a default with ${%s:-default}", name, name)
		}
		b.WriteString(text[:i] + value)
		text = rest
	}
}

// fileValue returns the content of the file of a reference.
func fileValue(reference string, env func(string) (string, bool)) (string, error) {
	path := strings.TrimPrefix(reference, filePrefix)
	switch {
	case !strings.HasPrefix(path, "/"):
		return "", fmt.Errorf("${%s}: expected a path that begins with /", reference)
	case env == nil:
		return "", fmt.Errorf("${%s}: the gateway does not read files for route files sent through the API. Insert the value first", reference)
	}
	value, ok := env(reference)
	if !ok {
		return "", fmt.Errorf("${%s}: cannot read the file: check that it exists, that this user may read it, and that it has at most 64 KiB", reference)
	}
	return value, nil
}

// FilesIn returns the files that ${file:PATH} names in sources, each once. Some may be in comments.
func FilesIn(sources []Source) (paths []string) {
	for _, s := range sources {
		for rest := s.Data; ; {
			_, after, found := bytes.Cut(rest, []byte("${"+filePrefix))
			if !found {
				break
			}
			path, _, _ := bytes.Cut(after, []byte("}"))
			if !slices.Contains(paths, string(path)) {
				paths = append(paths, string(path))
			}
			rest = after
		}
	}
	return paths
}

func isEnvName(s string) bool {
	for i := range len(s) {
		if c := s[i]; c != '_' && (!canonical.IsLetterOrDigit(c) || i == 0 && c <= '9') {
			return false
		}
	}
	return s != ""
}
