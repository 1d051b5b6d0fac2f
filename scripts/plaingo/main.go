// Command plaingo checks the two rules of CONTRIBUTING.md for which golangci-lint has no linter. The header of an if
// statement only provides what its condition tests, and && has brackets where it is mixed with ||.
//
// It checks all Go files below the current directory, whatever their build tags are.
package main

import (
	"fmt"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
)

func main() {
	findings, err := checkTree(".")
	if err != nil {
		fmt.Fprintln(os.Stderr, "plaingo:", err)
		os.Exit(2)
	}
	for _, finding := range findings {
		fmt.Println(finding)
	}
	if len(findings) > 0 {
		os.Exit(1)
	}
}

// checkTree returns a line for each place below root that breaks a rule.
func checkTree(root string) ([]string, error) {
	var lines []string
	err := filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && isForeign(path):
			return filepath.SkipDir
		case entry.IsDir() || filepath.Ext(path) != ".go":
			return nil
		}
		positions := token.NewFileSet()
		file, err := parser.ParseFile(positions, path, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		for _, found := range check(file) {
			lines = append(lines, fmt.Sprintf("%s: %s", positions.Position(found.at), found.advice))
		}
		return nil
	})
	return lines, err
}

// isForeign reports whether a directory holds downloads, build results or test data instead of the project's code.
func isForeign(dir string) bool {
	return slices.Contains([]string{".git", "bin", "node_modules", "testdata"}, filepath.Base(dir))
}
