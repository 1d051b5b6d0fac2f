// Package llmusage reads how many tokens a language model has used from the body of its response. It knows the formats
// of OpenAI's chat, embeddings and responses APIs, Anthropic, Gemini, Ollama and llama.cpp. It also reads
// what a request may cost: see Request, Prompt and Operation.
//
// One scanner reads all of them, as a JSON document, a JSON array, lines of JSON or server-sent events. It tracks only
// strings, the depth and the current keys, so it needs constant memory. It does not validate the JSON.
package llmusage

import "bytes"

// Scanner reads a response body in pieces of any size. The zero value is ready to use.
type Scanner struct {
	report

	state     state
	isInLine  bool // the current line has more than a carriage return
	isInArray bool // the last byte between events was an opening bracket
	isCounted bool // the current server-sent event is included in events

	// depth counts the open objects and arrays, except for an array around all events.
	depth   int
	objects [deepestObject]object // the open objects, by depth - 1

	// These are the depths of the open usage and of the open breakdown in it, or zero.
	usageDepth, breakdownDepth int

	text    [longestModel]byte // the beginning of the last string
	textLen int
	hasText bool // a string has ended, and a colon would make it a key
	key     key  // the key whose value comes next
	number  int64

	template   template
	isLearning bool // learn is parsing a line, which may have further objects
	found      findings
}

// findings says whether the event that is being parsed can become the template.
type findings struct {
	hasCount bool
	outputs  int // the strings with output that are not empty

	// The last of these strings has this key, and begins and ends that many bytes before the end of the piece.
	key        key
	start, end int
	openedAt   int // like start, but for the current string
}

type state uint8

const (
	betweenEvents state = iota
	inSkippedLine       // a comment or a field of server-sent events other than data
	inJSON
	inString
	inEscape
	inNumber // the number that is the value of a known key
)

// Scan reads the next piece of the body. It does not keep the piece.
func (s *Scanner) Scan(piece []byte) {
	for len(piece) > 0 {
		var read int
		switch s.state {
		case betweenEvents:
			read = s.scanBetweenEvents(piece)
		case inSkippedLine:
			read = s.skipLine(piece)
		case inJSON:
			read = s.scanJSON(piece)
		case inString:
			read = s.scanString(piece)
		case inEscape:
			read = s.scanEscape(piece[0])
		case inNumber:
			read = s.scanNumber(piece)
		}
		piece = piece[read:]
	}
}

// HasEnded reports whether a stream has had its last event. Clients may not wait for the end of the body after that.
func (s *Scanner) HasEnded() bool { return s.hasLastEvent && s.isEventStream && s.depth == 0 }

// The methods below return how many bytes they have read. If that is zero, they have changed the state.

func (s *Scanner) scanBetweenEvents(piece []byte) int {
	for i, c := range piece {
		wasAtLineStart := !s.isInLine
		switch c {
		case '\n':
			s.endLine()
			continue
		case '\r':
			continue
		}
		s.isInLine = true
		s.hasLastEvent = s.hasLastEvent || (s.isInArray && c == 'D') // data: [DONE]
		s.isInArray = c == '['
		switch {
		case c == '{':
			return i + s.beginEvent(piece[i:])
		case wasAtLineStart && c == 'd':
			s.isEventStream = true
		case wasAtLineStart && (c == ':' || ('a' <= c && c <= 'z')):
			s.state = inSkippedLine
			return i + 1
		}
	}
	return len(piece)
}

// endLine handles a line feed. An empty line ends a server-sent event, so a malformed event cannot hide the next event.
func (s *Scanner) endLine() {
	if !s.isInLine && s.isEventStream {
		s.state = betweenEvents
		s.depth = 0
		s.isCounted = false
	}
	s.isInLine = false
}

func (s *Scanner) skipLine(piece []byte) int {
	end := bytes.IndexByte(piece, '\n')
	if end < 0 {
		return len(piece)
	}
	s.state = betweenEvents
	return end
}

// beginEvent begins the outermost object, with which piece starts.
func (s *Scanner) beginEvent(piece []byte) int {
	if !s.isCounted {
		s.events++
		s.isCounted = s.isEventStream
	}
	if !s.isEventStream {
		s.openEvent()
		return 1
	}
	if size, text := s.template.match(piece); size > 0 {
		s.addOutput(s.template.key, text)
		return size - len(eventEnd)
	}
	s.openEvent()
	end := bytes.IndexByte(piece[:min(len(piece), 2*longestTemplate)], '\n')
	if end < 0 || !bytes.HasPrefix(piece[end:], []byte(eventEnd)) || s.isLearning {
		return 1
	}
	s.learn(piece[:end+len(eventEnd)])
	return end
}

const eventEnd = "\n\n"

func (s *Scanner) openEvent() {
	s.state = inJSON
	s.depth = 1
	s.objects[0] = eventObject
	s.usageDepth = 0
	s.breakdownDepth = 0
	s.hasTurnUsage = false
	s.key = otherKey
	s.hasText = false
}

// learn parses the line of an event after its opening brace. The event becomes the template if its only effect is one
// string of output.
func (s *Scanner) learn(event []byte) {
	line := event[:len(event)-len(eventEnd)]
	s.found = findings{}
	s.isLearning = true
	s.Scan(line[1:])
	s.isLearning = false
	if f := s.found; f.outputs == 1 && !f.hasCount && s.state == betweenEvents {
		s.template.set(line[:len(line)-f.start], event[len(line)-f.end:], f.key)
	}
}

func (s *Scanner) scanJSON(piece []byte) int {
	for i, c := range piece {
		switch c {
		case '\r':
			continue
		case '\n':
			s.endLine()
			return i + 1
		case '"':
			s.state = inString
			s.textLen = 0
			s.found.openedAt = len(piece) - i - 1
		case ':':
			s.endKey()
		case ',', '-':
			s.key = otherKey
			s.hasText = false
		case '{', '[':
			s.open(c)
		case '}', ']':
			s.close()
		default:
			if s.key.isCount() && '0' <= c && c <= '9' {
				s.state = inNumber
				s.found.hasCount = true
				s.number = int64(c - '0')
			} else if s.key == backgroundKey && c == 't' && s.events == 1 {
				s.isBackground = true
			}
		}
		s.isInLine = true
		if s.state != inJSON {
			return i + 1
		}
	}
	return len(piece)
}

// current returns the innermost open object.
func (s *Scanner) current() object {
	if s.depth > len(s.objects) {
		return otherObject
	}
	return s.objects[s.depth-1]
}

// endKey handles a colon. A colon without a string before it belongs to "data:" in an event of several lines.
func (s *Scanner) endKey() {
	if s.hasText && s.textLen <= longestKey {
		s.key = s.current().key(s.text[:s.textLen])
	}
	if s.hasText && s.key == otherKey && s.isInCounts() {
		s.key = unknownUsageKey(s.text[:s.textLen])
	}
	s.hasText = false
}

// isInCounts reports whether the scanner is in a usage that counts, and outside its breakdowns.
func (s *Scanner) isInCounts() bool { return s.usageDepth > 0 && s.breakdownDepth == 0 }

func (s *Scanner) open(bracket byte) {
	inner := s.key.array()
	if bracket == '{' {
		inner = s.current().child(s.key)
	}
	switch {
	case inner == usageObject && s.hasTurnUsage:
		inner = otherObject
	case s.key == usageKey && bracket == '{':
		s.usageDepth = s.depth + 1
		s.isNewUsage = true
	case inner == iterationsArray:
		s.iterations.isRepeated = true
	case (s.key == breakdownKey || s.key == detailsKey) && s.isInCounts():
		s.breakdownDepth = s.depth + 1
	}
	if s.key == errorKey && bracket == '{' {
		s.hasError = true
	}
	if s.depth < len(s.objects) {
		s.objects[s.depth] = inner
	}
	s.depth++
	s.key = otherKey
	s.hasText = false
}

func (s *Scanner) close() {
	switch {
	case s.depth == s.usageDepth:
		s.usageDepth = 0
	case s.depth == s.breakdownDepth:
		s.breakdownDepth = 0
	case s.current() == iterationObject:
		s.iterations.endStep()
	}
	s.depth--
	s.key = otherKey
	s.hasText = false
	if s.depth == 0 {
		s.state = betweenEvents
	}
}

// plainLength returns how many bytes of a string come before its end, an escape or a line feed.
func plainLength(piece []byte) (n int) {
	for n < len(piece) && piece[n] != '"' && piece[n] != '\\' && piece[n] != '\n' {
		n++
	}
	return n
}

func (s *Scanner) scanString(piece []byte) int {
	end := plainLength(piece)
	s.addOutput(s.key, end)
	s.textLen += copy(s.text[s.textLen:], piece[:end])
	if end == len(piece) {
		return end
	}
	switch piece[end] {
	case '"':
		s.endString(len(piece) - end)
	case '\\':
		s.state = inEscape
	default: // a string cannot contain a line feed, so the event is malformed
		s.state = betweenEvents
		return end
	}
	return end + 1
}

// endString handles a closing quote that is the given number of bytes before the end of the piece.
func (s *Scanner) endString(at int) {
	if s.key.hasOutput() && s.textLen > 0 {
		s.found.outputs++
		s.found.key = s.key
		s.found.start = s.found.openedAt
		s.found.end = at
	}
	s.setText(s.key, s.text[:s.textLen])
	s.state = inJSON
	s.hasText = !s.key.hasOutput() // the model's text is never a key
	s.key = otherKey
}

func (s *Scanner) scanEscape(c byte) int {
	s.state = inString
	if c == '\n' {
		return 0
	}
	if c != 'u' { // the four digits after \u count as one token
		s.addOutput(s.key, 1)
	}
	if c != '/' { // some encoders escape the slash in a model's name, but no known key has an escape
		c = '\\'
	}
	s.textLen += copy(s.text[s.textLen:], []byte{c})
	return 1
}

// scanNumber reads the whole part of a count.
func (s *Scanner) scanNumber(piece []byte) int {
	for i, c := range piece {
		if c < '0' || c > '9' {
			s.set(s.key, s.number, s.current())
			s.state = inJSON
			s.key = otherKey
			return i
		}
		s.number = min(s.number*10+int64(c-'0'), MaxCount)
	}
	return len(piece)
}
