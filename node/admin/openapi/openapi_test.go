package openapi_test

import (
	"bytes"
	"cmp"
	"encoding/json"
	"flag"
	"net/http"
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/admin/openapi"
	"github.com/meshgw/meshgw/routetable"
)

var update = flag.Bool("update", false, "rewrite the description")

const introduction = "The HTTP API on the admin port of every meshgw node. A change to the routes at any node reaches the whole mesh.\n\n" +
	"A node without admin tokens accepts requests from its own machine without credentials. Otherwise, send a bearer token or a client certificate. " +
	"GET needs the role `read`, and POST needs the role `write`. The role `source` can also change the routes, endpoint sets and secrets that it owns. The role `purge` can only purge caches, and the role `tenants` can only manage stored tenants. The role `read` can also validate a route file and get its diff. The roles `team:NAME` and `team-read:NAME` can make only the calls that have the parameter `team`.\n\n" +
	"Later releases may add fields and calls, so ignore the fields that you do not know."

func parameters(c *call) (all []any) {
	for _, p := range c.Params {
		schema := object{"type": p.Type}
		if p.Type == "array" {
			schema["items"] = object{"type": "string"}
		}
		parameter := object{"name": p.Name, "in": p.In, "description": p.About, "schema": schema}
		if p.Required {
			parameter["required"] = true
		}
		all = append(all, parameter)
	}
	return all
}

// content returns the media types of a body with their schemas. A route file can also be YAML.
func (s *schemas) content(value any, media string) object {
	all := object{cmp.Or(media, "application/json"): object{"schema": s.ofValue(value)}}
	if _, isRouteFile := value.(routetable.Spec); isRouteFile {
		all["application/yaml"] = all["application/json"]
	}
	return all
}

func (s *schemas) responses(c *call) object {
	success := object{"description": "Success.", "content": s.content(c.Result, c.Media)}
	if c.ETag {
		success["headers"] = object{"ETag": object{"description": "Identifies the route table, for `If-Match`. A dry run has no ETag.", "schema": object{"type": "string"}}}
	}
	all := object{"200": success, "default": object{"$ref": "#/components/responses/Error"}}
	for status, about := range c.Statuses {
		response := object{"$ref": "#/components/responses/Error", "description": about}
		if status < http.StatusBadRequest {
			delete(response, "$ref")
		}
		all[strconv.Itoa(status)] = response
	}
	return all
}

func (s *schemas) operation(c *call, tag string) object {
	summary, rest, _ := strings.Cut(c.About, ". ")
	operation := object{"operationId": c.ID, "tags": []string{tag}, "summary": strings.TrimSuffix(summary, "."), "responses": s.responses(c)}
	if rest != "" {
		operation["description"] = rest
	}
	if len(c.Params) > 0 {
		operation["parameters"] = parameters(c)
	}
	if c.Body != nil {
		operation["requestBody"] = object{"required": !c.OptionalBody, "content": s.content(c.Body, "")}
	}
	return operation
}

// document returns the whole description, and fills s with the schemas that it uses.
func (s *schemas) document(table []call) object {
	paths, tags := map[string]object{}, []any{}
	for _, group := range groups {
		tags = append(tags, object{"name": group})
		for _, c := range described(table, group) {
			method, path, _ := strings.Cut(c.Pattern, " ")
			if paths[path] == nil {
				paths[path] = object{}
			}
			paths[path][strings.ToLower(method)] = s.operation(&c, group)
		}
	}
	return object{
		"openapi":  "3.1.0",
		"info":     object{"title": "meshgw admin API", "version": "v1", "description": introduction},
		"servers":  []any{object{"url": "/", "description": "The node that serves this description. Its default address is http://127.0.0.1:9901."}},
		"security": []any{object{"token": []any{}}, object{}},
		"tags":     tags,
		"paths":    paths,
		"components": object{
			"securitySchemes": object{"token": object{"type": "http", "scheme": "bearer", "description": "A token from the node's `--admin-tokens` file."}},
			"responses":       object{"Error": object{"description": "An error, in the format of RFC 9457.", "content": s.content(api.Problem{}, api.ProblemType)}},
			"schemas":         s.all,
		},
	}
}

func TestTheReferenceHasTheCurrentOpenAPIDescription(t *testing.T) {
	t.Parallel()
	var want bytes.Buffer
	encoder := json.NewEncoder(&want)
	encoder.SetEscapeHTML(false)
	encoder.SetIndent("", "  ")
	if err := encoder.Encode(newSchemas(t).document(readTable(t))); err != nil {
		t.Fatal(err)
	}
	if openapi.Document() == want.String() {
		return
	}
	if !*update {
		t.Fatal("the OpenAPI description is outdated. Run: go test ./node/admin/openapi -update")
	}
	if err := os.WriteFile("openapi.json", want.Bytes(), 0o644); err != nil {
		t.Fatal(err)
	}
}
