package kong

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode"
)

// Note describes a difference between the Kong file and the result.
type Note struct {
	Object string // the object it is about; KIND/NAME for objects of the result, such as route/orders
	Text   string
	Closed bool // requests get 503 because of this
	// InFile means that the note is only a comment in the result, which says what to write there.
	InFile bool
}

// String returns the note on one line.
func (n Note) String() string { return n.Object + ": " + n.Text }

// report collects notes without duplicates.
type report struct {
	notes []Note
	seen  map[Note]bool
}

// note adds a note about a difference to Kong or about manual work.
func (r *report) note(object, format string, args ...any) {
	r.add(Note{Object: object, Text: fmt.Sprintf(format, args...)})
}

// noteClosed adds a note that says why a route answers 503. some limits this to some of its
// requests.
func (r *report) noteClosed(object, some, why string) {
	r.add(Note{Object: object, Text: "answers 503" + some + ": " + why, Closed: true})
}

func (r *report) add(n Note) {
	limit := maxNote
	if n.InFile { // the text has settings to copy
		limit = len(n.Text)
	}
	n.Object = line(n.Object, maxObject)
	n.Text = line(n.Text, limit)
	if r.seen == nil {
		r.seen = map[Note]bool{}
	}
	if !r.seen[n] {
		r.seen[n] = true
		r.notes = append(r.notes, n)
	}
}

// Maximum lengths of the texts in a note in bytes, because they may quote the file.
const (
	maxObject = 160
	maxNote   = 400
)

// line replaces unprintable characters and cuts the text after limit bytes.
func line(text string, limit int) string {
	text = strings.Map(func(r rune) rune {
		if !unicode.IsPrint(r) {
			return ' '
		}
		return r
	}, text)
	if len(text) <= limit {
		return text
	}
	return strings.ToValidUTF8(text[:limit], "") + "..."
}

// Annotate adds notes as comments to doc, the result in YAML. Each comment is above the
// object that it is about, or at the top of the file.
func Annotate(doc []byte, notes []Note) []byte {
	beside := map[string][]Note{}
	for _, n := range notes {
		beside[n.Object] = append(beside[n.Object], n)
	}
	var out strings.Builder
	list := ""
	for text := range strings.Lines(string(doc)) {
		if key, isKey := strings.CutSuffix(text, ":\n"); isKey && !strings.HasPrefix(text, " ") {
			list = strings.TrimSuffix(key, "s")
		}
		if name, first := strings.CutPrefix(text, "  - name: "); first {
			object := list + "/" + strings.Trim(strings.TrimSpace(name), `"`)
			for _, n := range beside[object] {
				out.WriteString("  # " + n.Text + "\n")
			}
			delete(beside, object)
		}
		out.WriteString(text)
	}
	var top strings.Builder
	for _, n := range notes {
		if _, left := beside[n.Object]; left {
			top.WriteString("# " + n.String() + "\n")
		}
	}
	return []byte(top.String() + out.String())
}

// sorted puts notes about closed routes first, because these must be solved before the
// migration.
func sorted(notes []Note) []Note {
	slices.SortStableFunc(notes, func(a, b Note) int { return cmp.Compare(oneIf(b.Closed), oneIf(a.Closed)) })
	return notes
}
