package main

import (
	"encoding/json"
	"fmt"
	"io"
	"reflect"
	"strings"
	"text/tabwriter"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/text/printable"
)

// printf prints formatted text. It removes control characters and line breaks from args,
// because names and reasons come from users and could otherwise control the terminal or
// fake lines. It ignores errors, such as a closed pipe.
func printf(w io.Writer, format string, args ...any) {
	for i, arg := range args {
		args[i] = sanitize(arg)
	}
	_, _ = fmt.Fprintf(w, format, args...)
}

// multiline is text that may have line breaks, such as a diff.
type multiline string

// truncateLines truncates long lines of an error message, which may quote a value of some
// megabytes.
func truncateLines(text string) multiline {
	const most = 2000 // bytes
	all := strings.Split(text, "\n")
	for i, line := range all {
		if len(line) > most {
			all[i] = strings.ToValidUTF8(line[:most], "") + "..."
		}
	}
	return multiline(strings.Join(all, "\n"))
}

func sanitize(arg any) any {
	switch arg := arg.(type) {
	case multiline:
		return printable.Lines(string(arg))
	case error:
		return printable.Lines(arg.Error())
	case fmt.Stringer:
		return printable.Lines(arg.String())
	}
	if v := reflect.ValueOf(arg); v.Kind() == reflect.String {
		return printable.Line(v.String())
	}
	return arg
}

// newTable returns a writer that aligns columns, which are separated by tabs. Flush it at the end.
func newTable(w io.Writer) *tabwriter.Writer { return tabwriter.NewWriter(w, 0, 4, 2, ' ', 0) }

// printUnanswered prints the nodes that are missing in a result.
func printUnanswered(w io.Writer, nodes []api.Unanswered) {
	for _, u := range nodes {
		printf(w, "%s did not respond: %s\n", u.Node, u.Reason)
	}
}

func printJSON(w io.Writer, v any) error {
	e := json.NewEncoder(printable.Writer{Out: w})
	e.SetIndent("", "  ")
	e.SetEscapeHTML(false)
	return e.Encode(v)
}
