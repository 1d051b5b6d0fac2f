// Package spec is the configuration of the key files.
package spec

import (
	"path"
	"strings"
	"unicode"

	"github.com/meshgw/meshgw/routetable/check"
)

// Files serves static files from a directory that each node has. The route's `path_prefix` is removed
// from the request's path, and the rest is the path of the file in the directory.
type Files struct {
	Dir       string   `json:"dir"`                 // The absolute path of the directory. It must be in or below the node setting `--files-root`.
	Fallback  string   `json:"fallback,omitempty"`  // A file in the directory, such as `/index.html`, that is sent instead of 404 if the request accepts `text/html`.
	Immutable []string `json:"immutable,omitempty"` // Paths in the directory, such as `/assets`, whose files clients may cache for a year.
}

// IsAction marks files as an action of a route.
func (*Files) IsAction() {}

// Secrets visits nothing, because the configuration has no secret values.
func (*Files) Secrets(func(field string, value *string)) {}

// Validate reports every mistake, by the path of its field.
func (f *Files) Validate(report check.Reporter) {
	if !isCleanPath(f.Dir) {
		report("dir", "expected an absolute path such as /srv/www, without // or dot segments, got %q", f.Dir)
	}
	if f.Fallback != "" && (!isPublicPath(f.Fallback) || strings.HasSuffix(f.Fallback, "/")) {
		report("fallback", "expected the path of a file in dir, such as /index.html, got %q", f.Fallback)
	}
	for field, prefix := range report.Each("immutable", f.Immutable) {
		if !isPublicPath(prefix) || strings.Contains(prefix, "*") {
			report(field, "expected a path in dir without wildcards, such as /assets, got %q", prefix)
		}
	}
}

// isCleanPath reports whether text is an absolute path in its shortest form, except for a final slash.
func isCleanPath(text string) bool {
	if !path.IsAbs(text) || len(text) > check.MaxText || strings.Contains(text, "//") || strings.ContainsFunc(text, unicode.IsControl) {
		return false
	}
	return text == "/" || path.Clean(text) == strings.TrimSuffix(text, "/")
}

func isPublicPath(text string) bool {
	return isCleanPath(text) && !strings.Contains(strings.ReplaceAll(text+"/", "/.well-known/", "/"), "/.")
}
