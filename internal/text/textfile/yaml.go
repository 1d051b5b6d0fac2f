package textfile

import (
	"regexp"

	"go.yaml.in/yaml/v4"
)

// DecodeYAML does the same as DecodeUTF8, and applies CheckSpaces to the first document. It leaves syntax errors to the
// caller's parser.
func DecodeYAML(data []byte) ([]byte, error) {
	text, err := DecodeUTF8(data)
	if err != nil {
		return nil, err
	}
	var document yaml.Node
	if Invisible(string(text)) != "" && yaml.Unmarshal(JSONAsYAML(text), &document) == nil {
		if at := CheckSpaces(&document); at != nil {
			return nil, at
		}
	}
	return text, nil
}

// CheckSpaces returns an error if an unquoted key or value has an unusual space or an invisible character at one of its
// ends, or beside punctuation of YAML. Such a character looks like indentation or a separator, but the parser takes it for
// text. It comes with YAML that was copied from a web page or a chat.
func CheckSpaces(n *yaml.Node) *Error {
	if n.Kind == yaml.ScalarNode && n.Style == 0 {
		if name := misplacedSpace(n.Value); name != "" {
			cause := "the text that begins here contains " + name +
				": replace it with a plain space or remove it, or put the text in quotes"
			return &Error{Line: n.Line, Column: n.Column, Cause: cause}
		}
	}
	for _, child := range n.Content {
		if at := CheckSpaces(child); at != nil {
			return at
		}
	}
	return nil
}

const unusualSpace = `([^\P{Zs} ]|\p{Cf})`

var spaceBesideSyntax = regexp.MustCompile(`(^|^-|[\s:,])` + unusualSpace + `|` + unusualSpace + `($|[\s:#])`)

// misplacedSpace describes the first character of text that CheckSpaces rejects, or returns "".
func misplacedSpace(text string) string {
	if Invisible(text) == "" { // much faster than the regular expression
		return ""
	}
	return Invisible(spaceBesideSyntax.FindString(text))
}
