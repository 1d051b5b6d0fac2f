package routefile

import (
	"bytes"
	"encoding/json/jsontext"
	"strings"
)

// lenient lets the decoder pass duplicate keys and half surrogate pairs, which jsonReader reports with their positions.
var lenient = []jsontext.Options{jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true)}

// isJSON reports whether data is a valid JSON object. Other text that begins with a brace
// is parsed as YAML, which also allows trailing commas and comments.
func isJSON(data []byte) bool {
	return bytes.HasPrefix(bytes.TrimLeft(data, " \t\n"), []byte("{")) && jsontext.Value(data).IsValid(lenient...)
}

// json parses a file for which isJSON is true.
func (g *treeBuilder) json() *node {
	tokens := jsontext.NewDecoder(strings.NewReader(g.file.text), lenient...)
	r := jsonReader{treeBuilder: g, tokens: tokens, at: position{line: 1, column: 1}}
	return r.value(0)
}

// A jsonReader builds the tree of a JSON file. The file is valid, so the decoder returns no errors.
type jsonReader struct {
	*treeBuilder
	tokens *jsontext.Decoder
	at     position // of the latest token
}

// next reads a token. It returns a scalar node at the token's position, and the token's text in the file.
func (r *jsonReader) next() (n *node, raw string) {
	text := r.file.text
	begin := len(text) - len(strings.TrimLeft(text[r.tokens.InputOffset():], " \t\r\n,:"))
	_, _ = r.tokens.ReadToken()
	for r.at.offset < begin {
		r.at = r.file.after(r.at)
	}
	return r.nodeAt(r.at.line, r.at.column, scalar), text[begin:r.tokens.InputOffset()]
}

// more reports whether the open list or mapping has another element. Otherwise it reads the closing bracket.
func (r *jsonReader) more() bool {
	if kind := r.tokens.PeekKind(); kind == ']' || kind == '}' {
		_, _ = r.tokens.ReadToken()
		return false
	}
	return r.excess == nil
}

func (r *jsonReader) value(depth int) *node {
	n, raw := r.next()
	line, column := r.at.line, r.at.column
	if !r.grow(line, column, size{values: 1}) {
		return r.overflow
	}
	switch raw[0] {
	case '{':
		n.shape = mapping
		n.children = new(children)
		r.object(n, depth)
	case '[':
		n.shape = list
		n.children = new(children)
		for r.more() {
			n.items = append(n.items, r.value(depth+1))
		}
	case '"':
		r.string(n, raw)
	case 'n':
		n.shape = null
	default:
		n.text = raw
	}
	if depth == maxDepth+1 {
		r.reportNode(n, "nested deeper than %d", maxDepth)
	}
	if depth > maxDepth {
		return r.nodeAt(line, column, null)
	}
	return n
}

// object parses the keys and values of a mapping.
func (r *jsonReader) object(n *node, depth int) {
	limit := keyLimit(r.lastKey)
	for r.more() {
		k, raw := r.next()
		r.string(k, raw)
		r.lastKey = k.text
		value := r.value(depth + 1)
		switch earlier := n.key(k.text); {
		case len(n.keys) == limit:
			r.reportNode(k, "more than %d keys", limit)
		case len(k.text) > maxKey:
			r.reportNode(k, "expected a key of at most %d bytes, got %d", maxKey, len(k.text))
		case earlier != nil:
			r.reportNode(k, "duplicate key %q: already set in line %d", k.text, earlier.line)
		default:
			n.keys = append(n.keys, k)
			n.items = append(n.items, value)
			n.indexLastKey()
		}
	}
	if len(n.keys) > 0 {
		n.line = n.keys[0].line
		n.column = n.keys[0].column
	}
}

// string sets the text of n to the content of a quoted string.
func (r *jsonReader) string(n *node, quoted string) {
	text := quoted[1 : len(quoted)-1]
	if strings.Contains(text, `\`) {
		unquoted, err := jsontext.AppendUnquote(nil, quoted)
		if err != nil { // the file is valid UTF-8, so there is no other cause
			r.reportNode(n, "incomplete character: \\u escape of half a surrogate pair")
		}
		text = string(unquoted)
	}
	r.setText(n, text)
}
