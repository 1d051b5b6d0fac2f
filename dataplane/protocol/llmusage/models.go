package llmusage

import (
	"slices"
	"strings"
)

// mostFurtherModels bounds the memory of a Request. Providers accept only a few further models.
const mostFurtherModels = 32

// furtherModels finds the models that a request names besides its main model: the elements of "fallbacks" and
// "models", and the "model" of an element of "fallbacks" or "tools". It ignores the case of keys, as some servers do.
type furtherModels struct {
	names []string

	listsNames   bool // the current key of the body is "fallbacks" or "models"
	listsObjects bool // the current key of the body is "fallbacks" or "tools"
	isInObject   bool // the open value at depth 3 is an object in such a list
	isModel      bool // the current key of that object is "model"
}

// FurtherModels returns the other models that the request may run, each once. The empty string means a name that
// is empty or too long, or that there are too many names.
func (r *Request) FurtherModels() []string { return r.further.names }

// HasAmbiguousModel reports whether the body has the key "model", in any case, but does not name one model by it.
func (r *Request) HasAmbiguousModel() bool { return r.models > 1 || (r.models == 1 && r.model == "") }

// HasForeignSyntax reports whether the body has something that only a lenient parser accepts, such as a comment or
// single quotes. Such a parser may find other keys than Request does.
func (r *Request) HasForeignSyntax() bool { return r.isForeign }

// beginMember is called with each key of the body.
func (f *furtherModels) beginMember(key string) {
	isFallbacks := strings.EqualFold(key, "fallbacks")
	f.listsNames = isFallbacks || strings.EqualFold(key, "models")
	f.listsObjects = isFallbacks || strings.EqualFold(key, "tools")
}

// addFurtherModel adds the current token, if it is a string.
func (r *Request) addFurtherModel() {
	if r.token[0] != '"' {
		return
	}
	f := &r.further
	name := r.text()
	if len(f.names) >= mostFurtherModels && !slices.Contains(f.names, name) {
		name = ""
	}
	if !slices.Contains(f.names, name) {
		f.names = append(f.names, name)
	}
}

// endElementToken handles a key or a value of an object in "fallbacks" or "tools".
func (r *Request) endElementToken() {
	r.hasKey = !r.hasKey
	switch {
	case r.hasKey:
		r.further.isModel = strings.EqualFold(r.text(), "model")
	case r.further.isModel:
		r.addFurtherModel()
	}
}
