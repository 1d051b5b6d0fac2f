package routetable

import (
	"fmt"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/internal/text/printable"
)

// Severity says whether a Problem prevents the change.
type Severity uint8

// The severities.
const (
	Error Severity = iota
	Warning
)

// String returns the severity's name in lower case.
func (s Severity) String() string {
	if s == Warning {
		return "warning"
	}
	return "error"
}

// MarshalText writes what String returns.
func (s Severity) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// Problem is an error or a warning about a Spec, with its position if the Spec was read
// from a file.
type Problem struct {
	Severity Severity `json:"severity"`
	File     string   `json:"file,omitempty"`
	Line     int      `json:"line,omitempty"`   // from 1; 0 = unknown
	Column   int      `json:"column,omitempty"` // from 1, in characters
	Path     string   `json:"field,omitempty"`  // such as routes[0].match[1].path
	Object   string   `json:"object,omitempty"` // such as route/orders
	Source   string   `json:"source,omitempty"` // the line with the error, or the part around the column if it is long
	Message  string   `json:"detail"`
	Name     string   `json:"name,omitempty"` // the name by which ignore_warnings silences a warning

	skipped     int  // characters that were cut off the start of Source
	crossObject bool // see CrossObject
}

// Quote sets the source line to show. skipped is the number of characters that are cut off
// its start.
func (p *Problem) Quote(source string, skipped int) {
	p.Source = source
	p.skipped = skipped
}

// CrossObject reports whether the error is in the relation of several objects, such as a
// reference to a missing one. Each object alone may be valid.
func (p *Problem) CrossObject() bool { return p.crossObject }

// Error returns the problem on one line: FILE:LINE:COLUMN: FIELD: MESSAGE. Long parts are
// cut.
func (p *Problem) Error() string {
	const maxMessage = 1000 // bytes of the message, which may list all possible values
	var b strings.Builder
	if p.File != "" {
		b.WriteString(p.File)
		b.WriteByte(':')
	}
	if p.Line > 0 {
		fmt.Fprintf(&b, "%d:%d:", p.Line, p.Column)
	}
	if b.Len() > 0 {
		b.WriteByte(' ')
	}
	if p.Severity == Warning {
		b.WriteString("warning: ")
	}
	if p.Path != "" {
		b.WriteString(printable.Short(p.Path))
		if p.Object != "" {
			fmt.Fprintf(&b, " (%s)", printable.Short(p.Object))
		}
		b.WriteString(": ")
	}
	message := p.Message
	if len(message) > maxMessage {
		message = strings.ToValidUTF8(message[:maxMessage], "") + "..."
	}
	b.WriteString(message)
	if p.Name != "" {
		fmt.Fprintf(&b, " [%s]", p.Name)
	}
	return printable.Line(b.String())
}

// Show returns the same as Error, followed by the source line with a caret under the
// column.
func (p *Problem) Show() string {
	if p.Source == "" {
		return p.Error()
	}
	return p.Error() + "\n" + printable.Caret(p.Source, p.Line, p.Column-p.skipped)
}

// Problems is a list of problems, in the order of the objects.
type Problems []Problem

// Errors returns the problems that prevent the change.
func (ps Problems) Errors() Problems { return ps.bySeverity(Error) }

// Warnings returns the problems that do not prevent the change.
func (ps Problems) Warnings() Problems { return ps.bySeverity(Warning) }

func (ps Problems) bySeverity(s Severity) Problems {
	// This avoids a copy in the usual case. The list may be very long.
	if !slices.ContainsFunc(ps, func(p Problem) bool { return p.Severity != s }) {
		return slices.Clip(ps)
	}
	var out Problems
	for _, p := range ps {
		if p.Severity == s {
			out = append(out, p)
		}
	}
	return out
}

// Err returns the errors as a Problems, or nil if there are only warnings.
func (ps Problems) Err() error {
	if errs := ps.Errors(); len(errs) > 0 {
		return errs
	}
	return nil
}

// First returns at most limit problems, errors before warnings. If there are more, it
// appends a problem that says so.
func (ps Problems) First(limit int) Problems {
	if len(ps) <= limit {
		return ps
	}
	errs := len(ps.Errors())
	remaining := map[Severity]int{Error: limit, Warning: max(0, limit-errs)}
	out := make(Problems, 0, limit+1)
	for _, p := range ps {
		remaining[p.Severity]--
		if remaining[p.Severity] >= 0 {
			out = append(out, p)
		}
	}
	rest := Problem{
		Severity: Warning,
		Message:  fmt.Sprintf("more than %d problems: only the first ones are shown", limit),
	}
	if errs > limit {
		rest.Severity = Error
	}
	return append(out, rest)
}

// Brief returns the first problem on one line, with the number of further ones.
func (ps Problems) Brief() string {
	switch len(ps) {
	case 0:
		return ""
	case 1:
		return ps[0].Error()
	}
	return fmt.Sprintf("%s (and %d more)", ps[0].Error(), len(ps)-1)
}

// Error returns all problems, each with its source line. Warnings with the same text are
// shown once, followed by the names of the other objects.
func (ps Problems) Error() string {
	const maxObjects = 10
	alike := map[string][]string{} // objects by the text of the warning
	for _, p := range ps {
		if p.Severity == Warning {
			alike[p.Message] = append(alike[p.Message], p.Object)
		}
	}
	var shown []string
	for i := range ps {
		p := &ps[i]
		objects, isWarning := alike[p.Message]
		switch {
		case p.Severity != Warning:
			shown = append(shown, p.Show())
		case isWarning:
			shown = append(shown, p.Show())
			if len(objects) > 1 {
				named := objects[1:]
				more := ""
				if len(named) > maxObjects {
					named = named[:maxObjects]
					more = ", ..."
				}
				line := fmt.Sprintf("  the same for %d more: %s%s", len(objects)-1, strings.Join(named, ", "), more)
				shown = append(shown, printable.Line(line))
			}
			delete(alike, p.Message)
		}
	}
	return strings.Join(shown, "\n")
}
