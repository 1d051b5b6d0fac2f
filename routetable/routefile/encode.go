package routefile

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/internal/text/textfile"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/canonical"
)

// EncodeJSON writes spec as a JSON route file.
func EncodeJSON(spec *routetable.Spec) ([]byte, error) { return encodeJSON(spec, "  ") }

// EncodeCompactJSON is like EncodeJSON, but writes a single line. The file is smaller and faster to write.
func EncodeCompactJSON(spec *routetable.Spec) ([]byte, error) { return encodeJSON(spec, "") }

func encodeJSON(spec *routetable.Spec, indent string) ([]byte, error) {
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	enc.SetIndent("", indent)
	if err := enc.Encode(spec); err != nil {
		return nil, fmt.Errorf("encode routes: %w", err)
	}
	return bytes.ReplaceAll(textfile.EscapeBreaks(b.Bytes()), []byte("${"), []byte("$${")), nil
}

// EncodeYAML writes spec as a YAML route file. Strings that YAML could read as another type
// are quoted.
func EncodeYAML(spec *routetable.Spec) ([]byte, error) {
	data, err := EncodeJSON(spec)
	if err != nil {
		return nil, err
	}
	return YAML(data)
}

// YAML converts JSON, such as Change.After, to YAML.
func YAML(data []byte) ([]byte, error) {
	w := yamlWriter{in: json.NewDecoder(bytes.NewReader(data))}
	w.in.UseNumber()
	if err := w.value(0, false); err != nil {
		return nil, fmt.Errorf("encode routes: %w", err)
	}
	return append(bytes.TrimPrefix(w.out, []byte("\n")), '\n'), nil
}

// yamlWriter converts JSON tokens to YAML in block style.
type yamlWriter struct {
	in  *json.Decoder
	out []byte
}

// value writes the next value. In a list, a mapping begins on the line of the dash.
func (w *yamlWriter) value(indent int, inList bool) error {
	token, err := w.in.Token()
	if err != nil {
		return err
	}
	switch token := token.(type) {
	case json.Delim:
		return w.collection(token, indent, inList)
	case string:
		w.out = append(append(w.out, ' '), yamlText(token)...)
	default:
		w.out = fmt.Appendf(w.out, " %v", token)
	}
	return nil
}

func (w *yamlWriter) collection(open json.Delim, indent int, inList bool) error {
	if !w.in.More() {
		w.out = append(w.out, map[json.Delim]string{'[': " []", '{': " {}"}[open]...)
	}
	for first := true; w.in.More(); first = false {
		if first && inList {
			w.out = append(w.out, ' ')
		} else {
			w.out = append(append(w.out, '\n'), strings.Repeat("  ", indent)...)
		}
		if open == '[' {
			w.out = append(w.out, '-')
			if err := w.value(indent+1, true); err != nil {
				return err
			}
			continue
		}
		key, err := w.in.Token()
		if err != nil {
			return err
		}
		name, _ := key.(string)
		w.out = append(append(w.out, yamlText(name)...), ':')
		if err := w.value(indent+1, false); err != nil {
			return err
		}
	}
	_, err := w.in.Token() // the closing bracket
	return err
}

// yamlText quotes a string unless it is a simple word, path or address.
func yamlText(s string) string {
	startsPlain := s != "" && ((canonical.IsLetterOrDigit(s[0]) && s[0] > '9') || s[0] == '/')
	isSpecial := func(r rune) bool {
		return r >= 0x80 || (!canonical.IsLetterOrDigit(byte(r)) && !strings.ContainsRune("_./-:", r))
	}
	plain := startsPlain && len(s) < 128 && s[len(s)-1] != ':' && !strings.ContainsFunc(s, isSpecial)
	keywords := []string{"null", "true", "false", "yes", "no", "on", "off", "y", "n"}
	if plain && !slices.Contains(keywords, strings.ToLower(s)) {
		return s
	}
	var b strings.Builder
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	if err := enc.Encode(s); err != nil {
		panic("routefile: " + err.Error()) // encoding a string cannot fail
	}
	return string(textfile.EscapeBreaks([]byte(strings.TrimSuffix(b.String(), "\n"))))
}
