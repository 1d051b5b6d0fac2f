// Package redact removes credentials from error messages. Logs, the status and the doctor pass these
// messages on to callers who may not see secrets.
package redact

import (
	"regexp"
	"strings"

	"github.com/meshgw/meshgw/internal/printable"
)

var (
	query = regexp.MustCompile(`(://[^\s"?]*\?)[^\s"]+`)

	sourceLine  = regexp.MustCompile(`\n *\d* \|.*`)
	secretField = regexp.MustCompile(`^[^"]*(headers|query|cookies|identify|descriptor\.entries|on_demand\.st|jwks|url|health_check\.path|gather\[\d+\]\.path)`)
	quoted      = regexp.MustCompile(`"(?:[^"\\]|\\.)*"?`)

	// gluedValue matches the field path of a header without a space after its colon: YAML reads the value as part of the key.
	gluedValue = regexp.MustCompile(`(headers[\w.-]*):[^ ].*?: `)
)

// URLs hides user:password@ and the query in the URLs of a text.
func URLs(text string) string {
	return query.ReplaceAllString(printable.HideUserinfo(text), "${1}(hidden)")
}

// Problems removes what may be secret from the text of routetable.Problems: the lines that it quotes from
// the file, the values of fields that can hold secrets, and the credentials in URLs. The position of each
// problem stays. It works on text because other nodes report their problems as text.
func Problems(text string) string {
	lines := strings.Split(sourceLine.ReplaceAllString(text, ""), "\n")
	for i, line := range lines {
		if secretField.MatchString(line) {
			line = gluedValue.ReplaceAllString(quoted.ReplaceAllString(line, "(hidden)"), "$1:(hidden): ")
		}
		lines[i] = URLs(line)
	}
	return strings.Join(lines, "\n")
}
