package routefile

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/internal/text/textfile"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/canonical"
	"github.com/meshgw/meshgw/routetable/foreign"
)

// filePrefix begins a reference to a file, ${file:PATH}.
const filePrefix = "file:"

// expand replaces ${NAME} and ${NAME:-default} by environment variables, and ${file:PATH} by the content
// of a file. env returns both; it gets file:PATH for a file. $${ is an escaped ${. Placeholders, which
// have a dot in their name, stay. convert, if not nil, is applied to the content of each file.
func expand(
	text string,
	env func(string) (string, bool),
	convert func(string) string,
) (out string, placeholders bool, err error) {
	if !strings.Contains(text, "${") {
		return text, false, nil
	}
	var b strings.Builder
	for {
		i := strings.Index(text, "${")
		if i < 0 || b.Len() > maxText { // the caller refuses a text of that size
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
			text = rest
			placeholders = true
			continue
		}
		if closed && strings.HasPrefix(reference, filePrefix) {
			value, err := fileValue(reference, env)
			if err != nil {
				return "", false, err
			}
			if convert != nil {
				value = convert(value)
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
			return "", false, fmt.Errorf(
				"${%s}: the gateway does not read environment variables for files sent through the API. Insert the value first%s",
				name,
				placeholderHint(name),
			)
		}
		value, set := env(name)
		switch {
		case hasDefault && value == "":
			value = fallback
		case !set:
			return "", false, unsetError(name)
		}
		b.WriteString(text[:i] + value)
		text = rest
	}
}

func unsetError(name string) error {
	cure := fmt.Sprintf(": set it, or give a default with ${%s:-default}", name)
	return fmt.Errorf("environment variable %s is not set%s", name, cmp.Or(placeholderHint(name), cure))
}

// placeholderHint returns the end of an error about an environment variable whose name resembles a placeholder, or "".
func placeholderHint(name string) string {
	if v, found := foreign.VariableIn("$" + name); found && v.Placeholder != "" {
		return fmt.Sprintf(": if you mean the variable of %s, write ${%s}", v.Proxy, v.Placeholder)
	}
	meant := routetable.PlaceholderWithDots(name)
	if v, found := foreign.VariableIn("{" + name + "}"); meant == "" && found && name == strings.ToLower(name) {
		meant = v.Placeholder
	}
	if meant == "" {
		return ""
	}
	return fmt.Sprintf(": if you mean the placeholder, write ${%s}", meant)
}

// fileValue returns the text in the file of a reference, without the line breaks at its end.
func fileValue(reference string, env func(string) (string, bool)) (string, error) {
	path := strings.TrimPrefix(reference, filePrefix)
	switch {
	case !strings.HasPrefix(path, "/"):
		return "", fmt.Errorf("${%s}: expected a path that begins with /", reference)
	case env == nil:
		return "", fmt.Errorf(
			"${%s}: the gateway does not read files for route files sent through the API. Insert the value first",
			reference,
		)
	}
	value, ok := env(reference)
	if !ok {
		return "", fmt.Errorf(
			"${%s}: cannot read the file: check that it exists, that this user may read it, and that it has at most 64 KiB",
			reference,
		)
	}
	text, err := textfile.DecodeUTF8([]byte(value))
	if err != nil {
		return "", fmt.Errorf("${%s}: %w", reference, err)
	}
	return strings.TrimRight(string(text), "\n"), nil
}

// asPage returns the content of a file as the body of an error page. It escapes everything that looks like a
// placeholder but is not a placeholder of error pages, such as ${location.href} in a script. A page whose author has
// already escaped all such texts is returned unchanged.
func asPage(content string) string {
	pieces := strings.Split(content, "${")
	isEscaped := true
	for i := 1; i < len(pieces); i++ {
		name, _, closed := strings.Cut(pieces[i], "}")
		if closed && routetable.IsPlaceholder(name) && !routetable.IsPagePlaceholder(name) {
			isEscaped = isEscaped && strings.HasSuffix(pieces[i-1], "$")
			pieces[i-1] += "$"
		}
	}
	if isEscaped {
		return content
	}
	return strings.Join(pieces, "${")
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
		c := s[i]
		isLeadingDigit := i == 0 && c <= '9'
		if c != '_' && (!canonical.IsLetterOrDigit(c) || isLeadingDigit) {
			return false
		}
	}
	return s != ""
}
