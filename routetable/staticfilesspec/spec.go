// Package staticfilesspec is the configuration of the keys files and accel_redirect.
package staticfilesspec

import (
	"maps"
	"mime"
	"path"
	"slices"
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

	// Suffixes that are added to the path, in this order, if no file has the path. With `.html`, a request for
	// `/about` gets `about.html`.
	// Allowed: up to 8 suffixes that begin with `.` or `/`.
	Try []string `json:"try,omitempty"`

	// A file in the directory, such as `/404.html`, that is the body of responses with status 404. It can have up to 1 MiB.
	NotFound string `json:"not_found,omitempty"`

	// Passes a request on to the route's `upstream` or `split` if there is no file for it. Requests with other methods
	// than GET and HEAD, and WebSockets, are always passed on.
	PassMissing bool `json:"pass_missing,omitempty"`

	// Paths in the directory, such as `/.config`, that are served although they have a name that begins with a dot.
	// Default: only `.well-known` is served.
	AllowHidden []string `json:"allow_hidden,omitempty"`

	// Media types that extend or replace the built-in types. A key is an extension such as `.toml`, or the path of
	// one file in the directory.
	Types map[string]string `json:"types,omitempty"`
}

// maxTry bounds the suffixes, each of which costs a system call for a missing file.
const maxTry = 8

// IsAction marks files as an action of a route.
func (*Files) IsAction() {}

// PassesRequests reports whether the route needs another action for the requests that have no file.
func (f *Files) PassesRequests() bool { return f.PassMissing }

// Secrets visits nothing, because the configuration has no secret values.
func (*Files) Secrets(func(field string, value *string)) {}

// Hides reports whether a path in the directory has a name that begins with a dot and is not allowed. The first
// slash of the path is optional.
func (f *Files) Hides(name string) bool {
	name = strings.TrimPrefix(name, "/")
	if !hasHiddenName(name) {
		return false
	}
	return !slices.ContainsFunc(f.AllowHidden, func(allowed string) bool {
		rest, found := strings.CutPrefix(name, strings.Trim(allowed, "/"))
		isBelow := found && (rest == "" || rest[0] == '/')
		return isBelow && !hasHiddenName(rest)
	})
}

func hasHiddenName(text string) bool {
	for name := range strings.SplitSeq(text, "/") {
		if strings.HasPrefix(name, ".") && name != ".well-known" {
			return true
		}
	}
	return false
}

// Validate reports every mistake, by the path of its field.
func (f *Files) Validate(report check.Reporter) {
	validateDir(report, f.Dir)
	f.validatePage(report, "fallback", f.Fallback, "/index.html")
	f.validatePage(report, "not_found", f.NotFound, "/404.html")
	for field, prefix := range report.Each("immutable", f.Immutable) {
		if !isCleanPath(prefix) || f.Hides(prefix) || strings.Contains(prefix, "*") {
			report(field, "expected a path in dir without wildcards, such as /assets, got %q", prefix)
		}
	}
	for field, allowed := range report.Each("allow_hidden", f.AllowHidden) {
		if !isCleanPath(allowed) || !strings.Contains(allowed, "/.") || strings.Contains(allowed, "*") {
			report(
				field,
				"expected a path in dir with a name that begins with a dot and without wildcards, such as /.config, got %q",
				allowed,
			)
		}
	}
	f.validateTry(report)
	f.validateTypes(report)
}

func validateDir(report check.Reporter, dir string) {
	if !isCleanPath(dir) {
		report("dir", "expected an absolute path such as /srv/www, without // or dot segments, got %q", dir)
	}
}

func (f *Files) validatePage(report check.Reporter, field, page, example string) {
	switch {
	case page == "":
	case !f.isFilePath(page):
		report(field, "expected the path of a file in dir, such as %s, got %q", example, page)
	case f.PassMissing:
		report(field, "cannot be combined with pass_missing, because the upstream responds if a file is missing")
	}
}

func (f *Files) validateTry(report check.Reporter) {
	if len(f.Try) > maxTry {
		report("try", "expected at most %d suffixes, got %d", maxTry, len(f.Try))
		return
	}
	for field, suffix := range report.Each("try", f.Try) {
		hasValidStart := len(suffix) >= 2 && (suffix[0] == '.' || suffix[0] == '/')
		if !hasValidStart || !f.isFilePath("/name"+suffix) || strings.ContainsAny(suffix, "$*") {
			report(field, "expected a suffix for the request's path, such as .html or /index.html, got %q", suffix)
		}
	}
}

func (f *Files) validateTypes(report check.Reporter) {
	if !report.Bounded("types", len(f.Types)) {
		return
	}
	extensions := map[string]bool{}
	for _, key := range slices.Sorted(maps.Keys(f.Types)) {
		isExtension := len(key) > 1 && path.Ext(key) == key && len(key) <= check.MaxText
		switch {
		case strings.Contains(key, "*"), !isExtension && !f.isFilePath(key):
			report("types", "expected an extension such as .toml or the path of a file in dir as the key, got %q", key)
		case isExtension && extensions[strings.ToLower(key)]:
			report("types", "%q is listed twice, because the case of an extension does not matter", key)
		case !isMediaType(f.Types[key]):
			report("types", "expected a media type such as application/toml for %q, got %q", key, f.Types[key])
		}
		extensions[strings.ToLower(key)] = true
	}
}

func isMediaType(text string) bool {
	mediaType, _, err := mime.ParseMediaType(text)
	return err == nil &&
		strings.Contains(mediaType, "/") &&
		check.IsHeaderValue(text) &&
		len(text) <= check.MaxText
}

func (f *Files) isFilePath(text string) bool {
	return isCleanPath(text) && !f.Hides(text) && !strings.HasSuffix(text, "/")
}

// isCleanPath reports whether text is an absolute path in its shortest form, except for a final slash.
func isCleanPath(text string) bool {
	if !path.IsAbs(text) ||
		len(text) > check.MaxText ||
		strings.Contains(text, "//") ||
		strings.ContainsFunc(text, unicode.IsControl) {
		return false
	}
	return text == "/" || path.Clean(text) == strings.TrimSuffix(text, "/")
}
