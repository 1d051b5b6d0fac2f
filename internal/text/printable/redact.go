package printable

import (
	"regexp"
	"strings"
)

// This file removes credentials from error messages. Logs, the status and the doctor pass these messages on to
// callers who may not see secrets.

var (
	query = regexp.MustCompile(`(://[^\s"?]*\?)[^\s"]+`)

	sourceLine  = regexp.MustCompile(`\n *\d* \|.*`)
	secretField = regexp.MustCompile(
		`^[^"]*(headers|query|cookies|identify|descriptor\.(entries|shared)|on_demand\.st|tls_ask|jwks|url|health_check\.path|gather\[\d+\]\.path)`,
	)
	quoted = regexp.MustCompile(`"(?:[^"\\]|\\.)*"?`)

	// gluedValue matches the field path of a header without a space after its colon: YAML reads the value as part of the key.
	gluedValue = regexp.MustCompile(`(headers[\w.-]*):[^ ].*?: `)

	// strayKey matches a key that may be part of a value: YAML ends an unquoted value in braces at a comma, and reads a
	// header without a colon as one key.
	strayKey = regexp.MustCompile(
		`((?:headers(?:\.set|\.add)?|query|cookies|identify)(?:\[\d+\])?)\..*?(: expected text, got nothing|: unknown key)`,
	)
)

// RedactURLs hides user:password@ and the query in the URLs of a text.
func RedactURLs(text string) string {
	return query.ReplaceAllString(HideUserinfo(text), "${1}(hidden)")
}

// RedactProblems removes what may be secret from the text of routetable.Problems: the lines that it quotes from
// the file, the values of fields that can hold secrets, and the credentials in URLs. The position of each
// problem stays. It works on text because other nodes report their problems as text.
func RedactProblems(text string) string {
	lines := strings.Split(sourceLine.ReplaceAllString(text, ""), "\n")
	for i, line := range lines {
		if secretField.MatchString(line) {
			line = gluedValue.ReplaceAllString(quoted.ReplaceAllString(line, "(hidden)"), "$1:(hidden): ")
			line = strayKey.ReplaceAllString(line, "$1.(hidden)$2")
		}
		lines[i] = RedactURLs(line)
	}
	return strings.Join(lines, "\n")
}
