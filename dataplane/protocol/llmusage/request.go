package llmusage

import (
	"bytes"
	"cmp"
	"encoding/json"
	"math"
	"slices"
	"strconv"
	"strings"
)

// Request reads the parameters of a call from its JSON body, in pieces of any size. The zero value is ready to use.
//
// Unlike a response, a request is written by the client whose budget it spends. So Request decodes escaped keys, and
// takes the more expensive reading of a repeated key. It does not validate the JSON, which the provider does.
type Request struct {
	scanned   int64
	depth     int
	isInvalid bool // the body is not one JSON object
	isForeign bool // see HasForeignSyntax
	isClosed  bool // the outermost object has ended

	state      state  // betweenEvents outside a token, or inString, inEscape or inNumber, which includes true, false and null
	token      []byte // the beginning of the current string or literal, as it is written
	tokenStart int64
	keys       [2]string // by depth - 1: the key whose value is being read
	hasKey     bool      // the innermost open object has a key and waits for its value
	isInArray  bool      // the open value at depth 2 is an array

	parameters
	further furtherModels
}

// parameters are the parts of a request that affect its cost.
type parameters struct {
	model     string
	models    int   // how many keys name a model
	maxTokens int64 // zero if the request sets no bound
	choices   int64 // how many outputs each prompt gets, or zero for one
	prompts   int64 // how many prompts a list of prompts has
	hasWork   bool  // there is a key other than the storedKeys

	isBackground bool
	isStream     bool
	wantsUsage   bool
	end          int64 // the offset of the closing brace
	optionsEdit  Edit  // sets include_usage in the existing stream_options
	optionsCount int   // the number of keys in stream_options
}

// Edit replaces the bytes from Start up to End of a body with Text.
type Edit struct {
	Start, End int64
	Text       string
}

// storedKeys are the keys that give a model no work: metadata, the items of a conversation, and the settings of an
// agent's session.
var storedKeys = []string{
	"metadata", "items",
	"access_programs", "agent", "expires_after", "prompt_cache_options", "review", "spend_control", "vault_ids",
}

// longestToken bounds the strings that are kept. It holds any known key, even if each letter is escaped.
const longestToken = 256

// Scan reads the next piece of the body. It does not keep the piece.
func (r *Request) Scan(piece []byte) {
	for len(piece) > 0 && !r.isInvalid {
		read := 1
		switch c := piece[0]; {
		case r.state == inString:
			read = r.scanString(piece)
		case r.state == inEscape:
			r.keep(piece[:1])
			r.state = inString
		case r.state == inNumber && isInLiteral(c):
			r.keep(piece[:1])
		case r.state == inNumber:
			r.endToken(r.scanned)
			read = 0
		default:
			r.scanStructure(c)
		}
		r.scanned += int64(read)
		piece = piece[read:]
	}
}

// Model returns the model that the body or the path names. It returns the empty string if they name no model or
// several models, or if the unread part of a JSON body could name another model.
func (r *Request) Model(path string) string {
	if r.models > 1 || r.depth > 0 {
		return ""
	}
	model := r.model
	for _, found := range modelInPath.FindAllStringSubmatch(path, -1) {
		inPath := cmp.Or(found[1:]...)
		if inPath == "" {
			continue
		}
		if len(inPath) > longestToken || (model != "" && strings.TrimPrefix(model, "models/") != inPath) {
			return ""
		}
		model = strings.Clone(inPath)
	}
	return model
}

// Output returns how many tokens of output the request allows in all of its choices. If it sets no bound, isBounded
// is false and each choice counts as expected tokens.
func (r *Request) Output(expected int64) (tokens int64, isBounded bool) {
	each := r.maxTokens
	if each == 0 {
		each = expected
	}
	total := float64(each) * float64(max(1, r.choices)) * float64(max(1, r.prompts))
	return int64(min(total, MaxCount)), r.maxTokens > 0
}

// MayHaveWork reports whether the scanned bytes are more than an empty body or an object with only data to store.
func (r *Request) MayHaveWork() bool { return r.hasWork || r.isInvalid || r.depth > 0 }

// IsBackground reports whether the model is asked to keep working after the response has ended.
func (r *Request) IsBackground() bool { return r.isBackground }

// IsObject reports whether the scanned bytes are one complete JSON object.
func (r *Request) IsObject() bool { return r.isClosed && !r.isInvalid }

// MayBeObject reports whether the scanned bytes can be the beginning of one JSON object.
func (r *Request) MayBeObject() bool { return !r.isInvalid }

// IsStream reports whether the request asks for a stream.
func (r *Request) IsStream() bool { return r.isStream }

// UsageEdit returns the edit that sets stream_options.include_usage. ok is false unless the whole body was scanned,
// and asks for a stream without its usage.
func (r *Request) UsageEdit() (edit Edit, ok bool) {
	if !r.IsObject() || !r.isStream || r.wantsUsage {
		return Edit{}, false
	}
	if r.optionsEdit.Text != "" {
		return r.optionsEdit, true
	}
	return Edit{Start: r.end, End: r.end, Text: `,"stream_options":{` + includeUsage + `}`}, true
}

const includeUsage = `"include_usage":true`

func isInLiteral(c byte) bool { return (isBase64(c) && c != '/') || c == '.' }

func (r *Request) keep(text []byte) {
	r.token = append(r.token, text[:min(len(text), longestToken-len(r.token))]...)
}

// scanString looks only at quotes and at the backslashes before them, because strings make up nearly all of a large
// request.
func (r *Request) scanString(piece []byte) (read int) {
	for {
		quote := bytes.IndexByte(piece[read:], '"')
		if quote < 0 {
			break
		}
		read += quote + 1
		if !endsInEscape(piece[:read-1]) {
			r.keep(piece[:read])
			r.endToken(r.scanned + int64(read))
			return read
		}
	}
	r.keep(piece)
	if endsInEscape(piece) {
		r.state = inEscape
	}
	return len(piece)
}

// endsInEscape reports whether text ends with an odd number of backslashes.
func endsInEscape(text []byte) (isOdd bool) {
	for i := len(text) - 1; i >= 0 && text[i] == '\\'; i-- {
		isOdd = !isOdd
	}
	return isOdd
}

// scanStructure reads a byte outside strings and literals.
func (r *Request) scanStructure(c byte) {
	const byteOrderMark = "\uFEFF"
	switch {
	case c == ' ', c == '\t', c == '\r', c == '\n':
	case r.scanned < int64(len(byteOrderMark)) && c == byteOrderMark[r.scanned]:
	case r.depth == 0 && (c != '{' || r.isClosed):
		r.isInvalid = true
	case c == '{', c == '[':
		r.open(c)
	case c == '}', c == ']':
		r.close()
	case c == '"':
		r.beginToken(inString, c)
	case isInLiteral(c):
		r.beginToken(inNumber, c)
	case c != ',' && c != ':':
		r.isForeign = true
	}
}

func (r *Request) beginToken(kind state, c byte) {
	r.state = kind
	r.token = append(r.token[:0], c)
	r.tokenStart = r.scanned
}

func (r *Request) open(bracket byte) {
	r.depth++
	r.hasKey = false
	if r.depth == 3 {
		r.further.isInObject = r.further.listsObjects && r.isInArray && bracket == '{'
	}
	switch {
	case r.depth == 2:
		r.isInArray = bracket == '['
		if r.keys[0] == "stream_options" { // parsers use the last of several
			r.resetOptions(Edit{})
		}
	case r.depth == 3 && r.isInArray && r.keys[0] == "prompt":
		r.prompts++
	}
}

func (r *Request) close() {
	switch {
	case r.depth == 1:
		r.isClosed = true
		r.end = r.scanned
	case r.depth == 2 &&
		!r.isInArray &&
		r.keys[0] == "stream_options" &&
		r.optionsEdit.Text == "":
		r.optionsEdit = Edit{Start: r.scanned, End: r.scanned, Text: includeUsage}
		if r.optionsCount > 0 {
			r.optionsEdit.Text = "," + includeUsage
		}
	}
	r.depth--
	r.hasKey = false
}

func (r *Request) resetOptions(edit Edit) {
	r.optionsEdit = edit
	r.optionsCount = 0
	r.wantsUsage = false
}

// endToken handles a string or a literal that ends before the offset end.
func (r *Request) endToken(end int64) {
	r.state = betweenEvents
	switch {
	case r.depth == 3 && r.further.isInObject:
		r.endElementToken()
	case r.depth > len(r.keys):
	case r.depth == 2 && r.isInArray:
		if r.keys[0] == "prompt" && r.token[0] == '"' {
			r.prompts++
		}
		if r.further.listsNames {
			r.addFurtherModel()
		}
	case !r.hasKey:
		r.hasKey = true
		r.setKey(r.text())
	case r.depth == 1:
		r.hasKey = false
		r.setValue(end)
	default:
		r.hasKey = false
		r.setNestedValue(end)
	}
}

// text returns the token without its quotes and escapes. It returns the empty string for a string that was too long.
func (r *Request) text() string {
	if r.token[0] != '"' {
		return string(r.token)
	}
	if len(r.token) < longestToken && bytes.IndexByte(r.token, '\\') < 0 {
		return string(r.token[1 : len(r.token)-1])
	}
	var text string
	if json.Unmarshal(r.token, &text) != nil {
		return ""
	}
	return text
}

func (r *Request) setKey(key string) {
	r.keys[r.depth-1] = key
	if r.depth == 2 {
		if r.keys[0] == "stream_options" {
			r.optionsCount++
		}
		return
	}
	r.further.beginMember(key)
	r.hasWork = r.hasWork || !slices.Contains(storedKeys, key)
	if strings.EqualFold(key, "model") { // servers that are written in Go ignore the case
		r.models++
	}
}

func (r *Request) setValue(end int64) {
	if r.further.listsNames { // a server may accept a name in place of a list
		r.addFurtherModel()
	}
	switch r.keys[0] {
	case "model":
		if r.token[0] == '"' {
			r.model = r.text()
		}
	case "max_tokens", "max_completion_tokens", "max_output_tokens", "max_tokens_to_sample", "n_predict":
		r.raise(&r.maxTokens)
	case "n", "best_of", "n_cmpl":
		r.raise(&r.choices)
	case "background":
		// In a request for an image, the value is a word such as "transparent".
		isTrue, _ := strconv.ParseBool(r.text())
		r.isBackground = r.isBackground || isTrue
	case "stream":
		// Some servers also stream for 1 or "yes".
		r.isStream = !slices.Contains([]string{"false", "null", "0"}, r.text())
	case "stream_options":
		r.resetOptions(Edit{Start: r.tokenStart, End: end, Text: "{" + includeUsage + "}"})
	}
}

func (r *Request) setNestedValue(end int64) {
	switch r.keys[0] {
	case "generationConfig", "generation_config", "options", "inferenceConfig", "completion_args":
		switch r.keys[1] {
		case "maxOutputTokens", "max_output_tokens", "num_predict", "maxTokens", "max_tokens":
			r.raise(&r.maxTokens)
		case "candidateCount", "candidate_count":
			r.raise(&r.choices)
		}
	case "stream_options":
		if r.keys[1] == "include_usage" {
			r.wantsUsage = string(r.token) == "true"
			r.optionsEdit = Edit{Start: r.tokenStart, End: end, Text: "true"}
		}
	}
}

// raise raises count to the number in the token. Some servers also accept a number in quotes.
func (r *Request) raise(count *int64) {
	if n, err := strconv.ParseFloat(r.text(), 64); err == nil && n > 0 {
		*count = max(*count, int64(min(math.Ceil(n), MaxCount)))
	}
}
