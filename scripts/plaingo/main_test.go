package main

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestOnlyStatementsThatBreakARuleAreReported(t *testing.T) {
	for statement, want := range map[string]string{
		"if err := save(); err != nil {}":      "",
		"if _, ok := m[key]; ok {}":            "",
		"if c.n, err = read(); err != nil {}":  "",
		"if c.n, ok = m[key]; !ok {}":          "",
		"if err = save(); err != nil {}":       "",
		"if c.n, err = read(); c.n == 0 {}":    ":4:4: " + moveStatement,
		"if c.name = name; name == none {}":    ":4:4: " + moveStatement,
		"if a, ok = b, true; ok {}":            ":4:4: " + moveStatement,
		"if mark(); !pause() {}":               ":4:4: " + moveStatement,
		"if c.tries++; c.tries > 3 {}":         ":4:4: " + moveStatement,
		"if got := read(); err != nil {}":      ":4:4: " + moveStatement,
		"if a {} else if results <- 1; b {}":   ":4:17: " + moveStatement,
		"_ = (a && b) || c":                    "",
		"_ = a && (b || c)":                    "",
		"_ = a && b || c":                      ":4:5: " + addBrackets,
		"_ = f(func() { _ = a || b && !c() })": ":4:25: " + addBrackets,
	} {
		dir := t.TempDir()
		path := filepath.Join(dir, "a.go")
		if err := os.WriteFile(path, []byte("//go:build root\npackage a\nfunc f() {\n"+statement+"\n}\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		var wanted []string
		if want != "" {
			wanted = []string{path + want}
		}
		if got, err := checkTree(dir); err != nil || !slices.Equal(got, wanted) {
			t.Errorf("%s: got %q and the error %v, want %q", statement, got, err, wanted)
		}
	}
}
