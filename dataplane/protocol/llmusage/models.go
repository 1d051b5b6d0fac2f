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
