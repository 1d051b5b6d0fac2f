package llmusage

import "bytes"

// longestTemplate holds the events of all known servers, without their text.
const longestTemplate = 512

// template is a server-sent event without its text. Most servers send a long run of events that differ only in their
// text, and it is much faster to compare them than to parse them.
type template struct {
	event  [longestTemplate]byte // from the opening brace to the empty line
	size   int
	textAt int
	key    key // the key of the text
}

// set makes the template from the parts of an event before and after its text. It ignores an event that is too long.
func (t *template) set(before, after []byte, k key) {
	if len(before)+len(after) > len(t.event) {
		return
	}
	t.textAt = copy(t.event[:], before)
	t.size = t.textAt + copy(t.event[t.textAt:], after)
	t.key = k
}

// match returns the size of the event with which piece starts, and the size of its text. Both are zero unless the event
// is complete and differs from the template only in a text without escapes.
func (t *template) match(piece []byte) (size, text int) {
	rest, ok := bytes.CutPrefix(piece, t.event[:t.textAt])
	if !ok || t.size == 0 {
		return 0, 0
	}
	text = plainLength(rest)
	if !bytes.HasPrefix(rest[text:], t.event[t.textAt:t.size]) {
		return 0, 0
	}
	return t.size + text, text
}
