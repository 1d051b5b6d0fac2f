// Package docpage reads the Markdown pages of the docs and keeps their generated parts up to
// date. It is for tests. Its own tests check every link, route file and log field of the docs.
//
// Tests that read the whole repository belong here. Go's test cache runs a package again
// whenever a directory that its tests have listed changes, and this package is fast.
package docpage

import (
	"fmt"
	"os"
	"strings"
)

//go:generate go test -p 1 . ../../cmd/meshgw ../../dataplane ../../node ../../node/settings ../../routetable -run "Reference|SettingsPage|SchemaAgreesWithSpec|StepsOfAllKeys" -update

// The OpenAPI description and the definition of the kind Policy are made from the schema, so they are written afterwards.
//go:generate go test ../../node/admin/openapi -update
//go:generate go test ../../cmd/meshgw-kubernetes/internal/policy -run TheDefinitionIsThatOfTheRouteFile -update

// Check returns an error if the named part of the page at path differs from content. If
// update is set, it writes content there instead. The part lies between two HTML comments
// with its name.
func Check(path, part, content string, update bool) error {
	begin := "<!-- " + part + ": written by go generate ./... -->\n"
	end := "<!-- end of " + part + " -->"
	page, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	before, rest, begins := strings.Cut(string(page), begin)
	old, after, ends := strings.Cut(rest, end)
	if !begins || !ends {
		return fmt.Errorf("%s has no part %q", path, part)
	}
	content = "\n" + strings.Trim(content, "\n") + "\n\n"
	switch {
	case old == content:
		return nil
	case !update:
		return fmt.Errorf("%s: the part %q is outdated: 'go generate ./...' writes it", path, part)
	}
	return os.WriteFile(path, []byte(before+begin+content+end+after), 0o644)
}
