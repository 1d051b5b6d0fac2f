package node

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"mime"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"
)

// description is the OpenAPI description that a node serves. It checks the calls that a test makes.
type description struct {
	t          *testing.T
	node       string // the admin address
	operations map[string]operation
	patterns   *http.ServeMux // finds the operation of a request
	schemas    *jsonschema.Compiler
	succeeded  map[string]bool
	records    int // the audit records of changes so far
}

type operation struct {
	Parameters []parameter
	Responses  map[string]struct {
		Ref string `json:"$ref"`
	}
}

type parameter struct {
	Name, In string
	Required bool
}

func (o operation) hasQuery(name string) bool {
	return slices.ContainsFunc(o.Parameters, func(p parameter) bool { return p.In == "query" && p.Name == name })
}

func (o operation) needsArguments() bool {
	return slices.ContainsFunc(o.Parameters, func(p parameter) bool { return p.Required })
}

func readDescription(t *testing.T, admin string) *description {
	t.Helper()
	text := askNode(t, admin+"/v1/openapi.json", "")
	var document struct {
		Paths map[string]map[string]operation
	}
	if err := json.Unmarshal([]byte(text), &document); err != nil {
		t.Fatal(err)
	}
	d := &description{t, admin, map[string]operation{}, http.NewServeMux(), jsonschema.NewCompiler(), map[string]bool{}, 0}
	for path, methods := range document.Paths {
		for method, op := range methods {
			pattern := strings.ToUpper(method) + " " + path
			d.operations[pattern] = op
			d.patterns.Handle(pattern, http.NotFoundHandler())
		}
	}
	tree, err := jsonschema.UnmarshalJSON(strings.NewReader(text))
	if err != nil {
		t.Fatal(err)
	}
	// Clients must tolerate new fields, but this node must not send a field that its own description lacks.
	for _, schema := range tree.(map[string]any)["components"].(map[string]any)["schemas"].(map[string]any) {
		schema.(map[string]any)["additionalProperties"] = false
	}
	d.schemas.AssertFormat()
	if err := d.schemas.AddResource("urn:meshgw:openapi", tree); err != nil {
		t.Fatal(err)
	}
	return d
}

// validate checks a JSON body against the schema of its media type. owner points to a request body or a response.
func (d *description) validate(owner, media string, body []byte) error {
	schema, err := d.schemas.Compile("urn:meshgw:openapi" + owner + "/content/" + pointerToken(media) + "/schema")
	if err != nil || !strings.HasSuffix(media, "json") {
		return err
	}
	value, err := jsonschema.UnmarshalJSON(bytes.NewReader(body))
	if err != nil {
		return err
	}
	return schema.Validate(value)
}

func pointerToken(key string) string { return url.PathEscape(strings.ReplaceAll(key, "/", "~1")) }

// call sends a request such as "GET /v1/status" and returns the response body. It fails the test unless the
// response has the wanted status, and both the request and the response agree with the description.
func (d *description) call(request, body string, want int) string {
	d.t.Helper()
	method, target, _ := strings.Cut(request, " ")
	r, err := http.NewRequestWithContext(d.t.Context(), method, "http://"+d.node+target, strings.NewReader(body))
	if err != nil {
		d.t.Fatal(err)
	}
	r.Close = true
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("User-Agent", "openapi-test") // an export with credits is refused to Go's default
	response, err := http.DefaultClient.Do(r)
	if err != nil {
		d.t.Fatal(err)
	}
	defer response.Body.Close()
	media, _, _ := mime.ParseMediaType(response.Header.Get("Content-Type"))
	var got []byte
	if media != "text/event-stream" { // which never ends
		if got, err = io.ReadAll(response.Body); err != nil {
			d.t.Fatal(err)
		}
	}
	if response.StatusCode != want {
		d.t.Fatalf("%s: got status %d, want %d: %s", request, response.StatusCode, want, got)
	}
	_, pattern := d.patterns.Handler(r)
	if err := d.checkResponse(pattern, want, media, got); err != nil {
		d.t.Errorf("%s: the response does not match the description: %v\n%.2000s", request, err, got)
	}
	if method != http.MethodGet {
		d.checkRecord(pattern, request, body, want)
	}
	if want == http.StatusOK {
		d.succeeded[pattern] = true
		if err := d.checkRequest(pattern, r.URL.Query(), body); err != nil {
			d.t.Errorf("%s: the request does not match the description: %v", request, err)
		}
	}
	return string(got)
}

func operationPointer(pattern string) string {
	method, path, _ := strings.Cut(pattern, " ")
	return "#/paths/" + pointerToken(path) + "/" + strings.ToLower(method)
}

func (d *description) checkRequest(pattern string, query url.Values, body string) error {
	for name := range query {
		if !d.operations[pattern].hasQuery(name) {
			return fmt.Errorf("the parameter %s is not described", name)
		}
	}
	if body == "" {
		return nil
	}
	return d.validate(operationPointer(pattern)+"/requestBody", "application/json", []byte(body))
}

func (d *description) checkResponse(pattern string, status int, media string, body []byte) error {
	key := strconv.Itoa(status)
	if status == http.StatusBadRequest { // any call can respond with it
		key = "default"
	}
	switch response, found := d.operations[pattern].Responses[key]; {
	case !found:
		return fmt.Errorf("the status %d is not described", status)
	case response.Ref != "":
		return d.validate(response.Ref, media, body)
	}
	return d.validate(operationPointer(pattern)+"/responses/"+key, media, body)
}

// described returns the patterns of all operations.
func (d *description) described() []string { return slices.Sorted(maps.Keys(d.operations)) }
