package api

import (
	_ "embed" // for releases
	"fmt"
	"net/http"
	"slices"
	"strings"
)

// The client recognizes an older node by the requests that the node does not know. This is the only file of the
// package that may read the words of an error.

// typeTooOld is the Type that the client gives a Problem if the node is too old for the request.
const typeTooOld = "urn:meshgw:problem:node-too-old"

// IsTooOld reports whether a request failed because only later versions of meshgw support it.
// It is false if p is nil.
func (p *Problem) IsTooOld() bool { return p != nil && p.Type == typeTooOld }

// releases has a line PATH RELEASE or PATH?PARAMETER RELEASE for everything that 0.10.0 lacks.
//
//go:embed releases.txt
var releases string

// releaseOf returns the release that added a path or, if parameter is set, that query parameter of the path. It is empty
// if 0.10.0 has it.
func releaseOf(path, parameter string) string {
	for line := range strings.Lines(releases) {
		target, release, _ := strings.Cut(strings.TrimSpace(line), " ")
		if pattern, name, _ := strings.Cut(target, "?"); name == parameter && matchesPath(pattern, path) {
			return release
		}
	}
	return ""
}

// matchesPath reports whether an escaped path fits a pattern with wildcards such as {name}.
func matchesPath(pattern, path string) bool {
	return slices.EqualFunc(strings.Split(pattern, "/"), strings.Split(path, "/"), func(want, got string) bool {
		return want == got || strings.HasPrefix(want, "{")
	})
}

// unknownParameter returns the query parameter that a node rejected because it does not know
// the parameter. It is empty for any other problem.
func (p *Problem) unknownParameter() string {
	rest, isParameter := strings.CutPrefix(p.Detail, "?")
	if !p.IsBadRequest() || !isParameter || !strings.HasSuffix(rest, ": unknown parameter") {
		return ""
	}
	name, _, _ := strings.Cut(rest, "=")
	return name
}

// explainAge replaces the detail of a problem that only arose because the node is too old.
func (c *Client) explainAge(p *Problem, path string) {
	var version string
	if p.Status == http.StatusNotFound && strings.HasPrefix(p.Detail, "no such resource: ") {
		version = releaseOf(path, "")
	} else if name := p.unknownParameter(); name != "" {
		version = releaseOf(path, name)
	}
	if version != "" {
		p.Type = typeTooOld
		p.Detail = fmt.Sprintf(
			"this needs meshgw %s or later, but the node at %s runs an older version: upgrade the node, or use a newer node with --admin",
			version,
			c.base,
		)
	}
}
