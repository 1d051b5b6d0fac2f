package exchange

import "slices"

// A replacement replaces the bytes from start up to end with text. The zero value changes nothing.
type replacement struct {
	start, end int64
	text       []byte
}

// bodyEdit is a change of the request body that an attempt can leave out.
type bodyEdit struct {
	replacement

	isApplied bool
	other     []byte // the version of a small body that is not in Buffered
}

// EditBody replaces the bytes from start up to end of the request body with text. It changes nothing and returns false
// unless the whole body is in memory. A body can be edited once. An upstream that rejects the edited body gets the
// client's own body.
func (x *Exchange) EditBody(start, end int64, text string) bool {
	if x.Body != nil && !x.HeldBody().IsWhole() {
		return false
	}
	x.edit = &bodyEdit{replacement: replacement{start: start, end: end, text: []byte(text)}}
	if x.Body == nil {
		x.edit.other = slices.Concat(x.Buffered[:start], x.edit.text, x.Buffered[end:])
		x.Memory.Add(int64(cap(x.edit.other)))
	}
	x.ApplyEdit(true)
	return true
}

// IsEdited reports whether the body now has the edit of EditBody.
func (x *Exchange) IsEdited() bool { return x.edit != nil && x.edit.isApplied }

// ApplyEdit switches between the edited body and the client's own body. It does nothing for a body without an edit.
// No upload may be in progress.
func (x *Exchange) ApplyEdit(isApplied bool) {
	e := x.edit
	if e == nil || e.isApplied == isApplied {
		return
	}
	e.isApplied = isApplied
	growth := int64(len(e.text)) - (e.end - e.start)
	var current replacement
	if isApplied {
		current = e.replacement
		x.Length += growth
	} else {
		x.Length -= growth
	}
	if held := x.HeldBody(); held != nil {
		held.edit = current
		held.Rewind()
	} else {
		x.Buffered, e.other = e.other, x.Buffered
	}
}
