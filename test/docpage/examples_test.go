package docpage_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/routetable/routefile"
)

// routeFileKey tells a route file from the other YAML of the docs, such as node settings,
// where limits is a map, and Kubernetes objects.
var routeFileKey = regexp.MustCompile(`(?m)^(upstreams|routes|tenants|access|listeners|defaults|trial):|^limits:\s+[-\[]`)

// includeLine is left out of an example, because the included files are examples of their own.
var includeLine = regexp.MustCompile(`(?m)^include:.*`)

// exampleEnvironment has every file that an example reads with ${file:PATH}, and no variable.
func exampleEnvironment(name string) (value string, set bool) {
	if strings.HasPrefix(name, "file:") {
		return "content", true
	}
	if name == "PWD" { // every shell sets it
		return "/srv/example", true
	}
	return "", false
}

// Readers copy one example at a time, so each example must be valid without the others. It must get no warning either.
func TestEveryRouteFileOfTheDocsIsValid(t *testing.T) {
	t.Parallel()
	examples := 0
	for _, page := range pages(t) {
		for _, block := range page.Blocks {
			isKongFile := strings.Contains(block.Text, "_format_version:")
			if block.Language != "yaml" || !routeFileKey.MatchString(block.Text) || isKongFile {
				continue
			}
			examples++
			// The blank lines make errors name the line of the page.
			source := routefile.Source{Name: page.Path, Data: []byte(strings.Repeat("\n", block.Line) + includeLine.ReplaceAllString(block.Text, ""))}
			file, err := routefile.Decode(exampleEnvironment, source)
			if err != nil {
				t.Error(err)
			} else if problems := file.Validate(); len(problems) > 0 {
				t.Errorf("%s:%d: %v", page.Path, block.Line, problems)
			}
		}
	}
	if examples == 0 {
		t.Error("found no route files")
	}
}
