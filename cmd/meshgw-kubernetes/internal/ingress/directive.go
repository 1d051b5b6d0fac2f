package ingress

import (
	"errors"
	"strings"
)

// directive is a directive of the nginx configuration language.
type directive struct {
	name  string
	args  []string
	block []directive // nil if the directive has no block
}

var errSnippet = errors.New("a quote or brace is not closed, or a semicolon is missing")

// parseDirectives reads a snippet.
func parseDirectives(text string) ([]directive, error) {
	p := &snippetParser{rest: text}
	all, err := p.directives(false)
	return all, err
}

type snippetParser struct{ rest string }

// directives reads up to the end of the block, or of the text.
func (p *snippetParser) directives(inBlock bool) (all []directive, err error) {
	all = []directive{}
	var words []string
	for {
		word, isQuoted, ok := p.next()
		switch {
		case !ok && word != "", !ok && (inBlock || len(words) > 0):
			return nil, errSnippet
		case !ok:
			return all, nil
		case isQuoted:
			words = append(words, word)
		case word == ";":
			if len(words) > 0 {
				all = append(all, directive{name: words[0], args: words[1:]})
			}
			words = nil
		case word == "{":
			if len(words) == 0 {
				return nil, errSnippet
			}
			d := directive{name: words[0], args: words[1:]}
			if d.block, err = p.directives(true); err != nil {
				return nil, err
			}
			all = append(all, d)
			words = nil
		case word == "}":
			if !inBlock || len(words) > 0 {
				return nil, errSnippet
			}
			return all, nil
		default:
			words = append(words, word)
		}
	}
}

// next returns the next token: a word, a semicolon or a brace. At the end of the text, ok is false, and word is not empty if
// a quote is still open.
func (p *snippetParser) next() (word string, isQuoted, ok bool) {
	for {
		p.rest = strings.TrimLeft(p.rest, " \t\r\n")
		if !strings.HasPrefix(p.rest, "#") {
			break
		}
		_, p.rest, _ = strings.Cut(p.rest, "\n")
	}
	if p.rest == "" {
		return "", false, false
	}
	first := p.rest[0]
	if strings.IndexByte(";{}", first) >= 0 {
		p.rest = p.rest[1:]
		return string(first), false, true
	}
	if first == '"' || first == '\'' {
		return p.quoted(first)
	}
	end := 0
	for end < len(p.rest) && strings.IndexByte(" \t\r\n;", p.rest[end]) < 0 {
		if p.rest[end] == '{' && (end == 0 || p.rest[end-1] != '$') { // ${NAME} is a variable
			break
		}
		if p.rest[end] == '{' {
			end += max(0, strings.IndexByte(p.rest[end:], '}'))
		}
		end++
	}
	word = p.rest[:end]
	p.rest = p.rest[end:]
	return word, false, true
}

func (p *snippetParser) quoted(quote byte) (word string, isQuoted, ok bool) {
	var b strings.Builder
	for i := 1; i < len(p.rest); i++ {
		switch c := p.rest[i]; {
		case c == '\\' && i+1 < len(p.rest) && (p.rest[i+1] == quote || p.rest[i+1] == '\\'):
			i++
			b.WriteByte(p.rest[i])
		case c == quote:
			p.rest = p.rest[i+1:]
			return b.String(), true, true
		default:
			b.WriteByte(c)
		}
	}
	return "quote", false, false
}

// String returns the directive without its block.
func (d directive) String() string {
	return strings.TrimSpace(d.name + " " + strings.Join(d.args, " "))
}
