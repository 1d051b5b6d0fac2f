package openapi_test

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/internal/testing/docpage"
)

const objectsPage = "admin-api-objects.md"

// typeName describes a schema in words, with links to the objects on the given page.
func typeName(schema object, page string) string {
	var names []string
	if target, ok := schema["$ref"].(string); ok {
		name := strings.TrimPrefix(target, schemaPrefix)
		if name == routeFile {
			return "[route file](route-file.md)"
		}
		return fmt.Sprintf("[%s](%s#%s)", name, page, strings.ToLower(name))
	}
	if choices, ok := cmp.Or(schema["oneOf"], schema["anyOf"]).([]any); ok {
		for _, choice := range choices {
			names = append(names, typeName(choice.(object), page))
		}
		return strings.Join(names, " or ")
	}
	switch kinds, isNullable := schema["type"].([]any); {
	case schema["items"] != nil:
		return "list of " + typeName(schema["items"].(object), page)
	case schema["additionalProperties"] != nil:
		return "map of " + typeName(schema["additionalProperties"].(object), page)
	case schema["format"] == "date-time":
		return "time"
	case isNullable:
		return fmt.Sprint(kinds[0], " or null")
	case schema["type"] == nil:
		return "any value"
	}
	return fmt.Sprint(schema["type"])
}

func (s *schemas) writeCall(b *strings.Builder, c *call) {
	fmt.Fprintf(b, "### `%s`\n\n%s\n\n", c.pattern, c.about)
	if c.body != nil {
		fmt.Fprintf(b, "- Request body: %s", typeName(s.ofValue(c.body), objectsPage))
		if c.optionalBody {
			b.WriteString(", optional")
		}
		b.WriteString("\n")
	}
	if c.media != "" {
		fmt.Fprintf(b, "- Response: `%s`\n", c.media)
	} else {
		fmt.Fprintf(b, "- Response: %s\n", strings.Replace(typeName(s.ofValue(c.result), objectsPage), "map of any value", "JSON", 1))
	}
	for _, status := range slices.Sorted(maps.Keys(c.statuses)) {
		fmt.Fprintf(b, "- Status %d: %s\n", status, c.statuses[status])
	}
	if len(c.params) > 0 {
		b.WriteString("\n| Parameter | In | Description |\n| --- | --- | --- |\n")
	}
	for _, p := range c.params {
		in := c.location(p)
		if p.kind == "boolean" {
			in += ", boolean"
		} else if p.required && in != "path" {
			in += ", required"
		}
		fmt.Fprintf(b, "| `%s` | %s | %s |\n", p.name, in, p.about)
	}
	b.WriteString("\n")
}

func (s *schemas) writeObject(b *strings.Builder, name string) {
	schema := s.all[name].(object)
	always, _ := schema["required"].([]string)
	fmt.Fprintf(b, "## %s\n\n%s\n\n| Field | Type | Description |\n| --- | --- | --- |\n", name, schema["description"])
	for _, key := range s.order[name] {
		property := schema["properties"].(object)[key].(object)
		kind := typeName(property, "")
		if !slices.Contains(always, key) {
			kind += ", optional"
		}
		about, _ := property["description"].(string)
		fmt.Fprintf(b, "| `%s` | %s | %s |\n", key, kind, strings.ReplaceAll(about, "|", `\|`))
	}
	b.WriteString("\n")
}

func TestTheReferenceHasEveryCallAndObject(t *testing.T) {
	t.Parallel()
	s := newSchemas(t)
	s.document()
	var calls, objects strings.Builder
	for _, g := range groups() {
		fmt.Fprintf(&calls, "## %s\n\n", g.name)
		for _, c := range g.calls {
			s.writeCall(&calls, &c)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(s.order)) {
		s.writeObject(&objects, name)
	}
	for _, err := range []error{
		docpage.Check("../../docs/reference/admin-api.md", "calls", calls.String(), *update),
		docpage.Check("../../docs/reference/"+objectsPage, "objects", objects.String(), *update),
	} {
		if err != nil {
			t.Error(err)
		}
	}
}
