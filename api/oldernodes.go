package api

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
)

// Nodes before 0.4.0 report a commit instead of a version number, so the client can't ask a
// node how old it is. It recognizes an older node by the requests that the node does not know.

// typeTooOld is the Type that the client gives a Problem if the node is too old for the request.
const typeTooOld = "urn:meshgw:problem:node-too-old"

// IsTooOld reports whether a request failed because only later versions of meshgw support it.
// It is false if p is nil.
func (p *Problem) IsTooOld() bool { return p != nil && p.Type == typeTooOld }

// versionOfPath returns the version that added an API path. It is empty for the paths of 0.1.0.
func versionOfPath(path string) string {
	under := func(prefixes ...string) bool {
		for _, prefix := range prefixes {
			if strings.HasPrefix(path, prefix) {
				return true
			}
		}
		return false
	}
	switch {
	case path == "/v1/requests":
		return "0.7.0"
	case under("/v1/routes/backup", "/v1/tenant"):
		return "0.7.0"
	case under("/v1/certificates/import", "/v1/certificates/names/", "/v1/certificates/retry"),
		under("/v1/nodes/") && strings.HasSuffix(path, "/keep-drained"):
		return "0.6.0"
	case under("/v1/certificates/forget", "/v1/mesh/failed"):
		return "0.5.0"
	case under("/v1/features/"), under("/v1/nodes/") && strings.HasSuffix(path, "/remove"):
		return "0.4.0"
	case under("/v1/certificates/", "/v1/endpoint-sets", "/v1/routes/undo", "/v1/secrets"):
		return "0.3.0"
	case under("/v1/caller", "/v1/nodes/", "/v1/routes/check", "/v1/routes/retry", "/v1/routes/trial", "/v1/traffic/history"):
		return "0.2.0"
	}
	return ""
}

// versionOfParameter returns the version that added a query parameter of route changes. It is
// empty for the parameters of 0.1.0.
func versionOfParameter(name string) string {
	switch name {
	case "now", "source":
		return "0.3.0"
	case "strict", "trial", "for", "by", "expect":
		return "0.2.0"
	}
	return ""
}

// unknownParameter returns the query parameter that a node rejected because it does not know
// the parameter. It is empty for any other problem.
func (p *Problem) unknownParameter() string {
	rest, isParameter := strings.CutPrefix(p.Detail, "?")
	isUnknown := strings.HasSuffix(rest, ": unknown") || strings.HasSuffix(rest, ": unknown parameter")
	if !p.IsBadRequest() || !isParameter || !isUnknown {
		return ""
	}
	name, _, _ := strings.Cut(rest, "=")
	return name
}

// isImplied reports whether a parameter only asks for what nodes did anyway before they knew
// the parameter: they applied a change at once, without asking the other nodes.
func isImplied(query url.Values, name string) bool {
	switch name {
	case "now":
		return query.Has(name)
	case "strict":
		return query.Get(name) == "false"
	}
	return false
}

// explainAge replaces the detail of a problem that only arose because the node is too old.
func (c *Client) explainAge(p *Problem, path string) {
	var version string
	if p.Status == http.StatusNotFound && strings.HasPrefix(p.Detail, "no such resource: ") {
		version = versionOfPath(path)
	} else {
		version = versionOfParameter(p.unknownParameter())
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
