package routefile

import (
	"bytes"
	"fmt"
	"io"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/internal/text/textfile"
	"github.com/meshgw/meshgw/routetable"
)

const (
	maxIncluded = 1000 // files
	maxNesting  = 16   // levels of files that include others
)

// FileReader finds and reads included files.
type FileReader struct {
	Glob func(pattern string) (paths []string, err error)
	Open func(path string) (io.ReadCloser, error)
}

// File reads the route file at path. A file that is too large is an error.
func (r FileReader) File(path string) (Source, error) {
	data, err := r.read(path, MaxSize)
	return Source{Name: path, Data: data}, err
}

// read returns an error after limit bytes, because path may be a device without an end.
func (r FileReader) read(path string, limit int) ([]byte, error) {
	file, err := r.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close() //nolint:errcheck // only read
	data, err := io.ReadAll(io.LimitReader(file, int64(limit)+1))
	if err == nil && len(data) > limit {
		err = fmt.Errorf("%s: more than %d bytes in all", path, MaxSize)
	}
	return data, err
}

// Include returns files and all files that they include, each once. The key "include" lists
// paths or patterns of filepath.Match, relative to the including file. A missing file is an
// error, a pattern without matches is a warning of File.Warnings. The error is a routetable.Problems. Syntax
// errors in the files are not reported here, but by Decode.
func (r FileReader) Include(env func(name string) (value string, set bool), files ...Source) ([]Source, error) {
	in := includer{FileReader: r, env: env, seen: map[string]bool{}, bytesLeft: MaxSize}
	for _, file := range files {
		in.seen[filepath.Clean(file.Name)] = true
	}
	for _, file := range files {
		in.add(file)
	}
	return in.files, in.problems.Err()
}

type includer struct {
	FileReader
	env       func(string) (string, bool)
	files     []Source
	seen      map[string]bool
	stack     []string // the current file, after the files that include it
	bytesLeft int      // bytes that may still be read
	problems  routetable.Problems
}

func (in *includer) add(file Source) {
	file.includesFollowed = true
	in.files = append(in.files, file)
	if text, err := textfile.Decode(file.Data); err == nil && !bytes.Contains(text, []byte("include")) {
		return // the usual case; saves parsing the file twice
	}
	root, _ := parse(file, in.env, new(size))
	if root == nil {
		return
	}
	own := len(in.files) - 1
	in.stack = append(in.stack, filepath.Clean(file.Name))
	if patterns := root.get("include"); patterns != nil && patterns.shape == list {
		for _, pattern := range patterns.items {
			if in.follow(filepath.Dir(file.Name), pattern) {
				in.files[own].hasIncluded = true
				continue
			}
			warning := pattern.problem("include", "%q matches no file", pattern.text)
			warning.Severity = routetable.Warning
			in.files[own].unmatched = append(in.files[own].unmatched, warning)
		}
	}
	in.stack = in.stack[:len(in.stack)-1]
}

// follow adds the files that match a path or pattern. It returns false if there are none.
func (in *includer) follow(dir string, pattern *node) (hasMatched bool) {
	report := func(format string, args ...any) {
		in.problems = append(in.problems, pattern.problem("include", format, args...))
	}
	path := filepath.Clean(pattern.text)
	if pattern.shape != scalar || pattern.text == "" {
		return false // Decode reports the error
	}
	if !filepath.IsAbs(path) {
		path = filepath.Join(dir, path)
	}
	paths := []string{path}
	if strings.ContainsAny(path, `*?[`) {
		var err error
		if paths, err = in.Glob(path); err != nil {
			report("expected a file or a pattern such as routes/*.yaml, got %q", pattern.text)
		}
		paths = slices.DeleteFunc(paths, isLeftByEditor)
	}
	for _, path := range paths {
		switch at := slices.Index(in.stack, path); {
		case at >= 0:
			report("%s includes itself%s", path, includedThrough(in.stack[at+1:]))
		case in.seen[path]:
		case len(in.files) >= maxIncluded || len(in.stack) >= maxNesting:
			report("too many included files: at most %d are allowed, %d levels deep", maxIncluded, maxNesting)
			return true
		default:
			in.seen[path] = true
			data, err := in.read(path, in.bytesLeft)
			if err != nil {
				if inside, _ := in.Glob(filepath.Join(path, "*.yaml")); len(inside) > 0 {
					err = fmt.Errorf(
						"%s is a directory: to include the files in it, write %s",
						path,
						filepath.Join(pattern.text, "*.yaml"),
					)
				} else if strings.Contains(pattern.text, `\`) {
					err = fmt.Errorf("%w: write / instead of \\ between directories", err)
				}
				report("%v", err)
				continue
			}
			in.bytesLeft -= len(data)
			allowsLarge := in.files[0].AllowsLargeYAML
			in.add(Source{Name: path, Data: data, AllowsLargeYAML: allowsLarge})
		}
	}
	return len(paths) > 0
}

// isLeftByEditor reports whether a file is not one of the user's: the lock of a file that is open in
// Emacs, or what macOS keeps beside a file on foreign disks.
func isLeftByEditor(path string) bool {
	name := filepath.Base(path)
	return strings.HasPrefix(name, ".#") || strings.HasPrefix(name, "._")
}

// checkInclude checks the value of the key "include".
func checkInclude(root *node, followed bool) routetable.Problems {
	var d decoder
	if n := root.get("include"); root.shape == mapping && n != nil && n.shape != null {
		var patterns []string
		d.value(n, &path{key: "include"}, reflect.ValueOf(&patterns).Elem())
		if !followed {
			d.report(
				n,
				&path{key: "include"},
				"the gateway does not include files in a file sent through the API: insert their content first",
			)
		}
	}
	return d.problems
}

func includedThrough(paths []string) string {
	if len(paths) == 0 {
		return ""
	}
	return ", by way of " + strings.Join(paths, " and ")
}
