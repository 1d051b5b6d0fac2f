package docpage_test

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/test/docpage"
	"github.com/meshgw/meshgw/test/proxytest"
	"github.com/meshgw/meshgw/test/repo"
)

var update = flag.Bool("update", false, "rewrite the parts of the docs that are made from the code")

const logReference = "docs/reference/logs.md"

// productSources returns the Go files of the programs, without tests and development tools.
func productSources(t *testing.T) []string {
	t.Helper()
	return slices.DeleteFunc(projectFiles(t, ".go"), func(path string) bool {
		path = repo.Rel(path)
		return strings.HasSuffix(path, "_test.go") ||
			strings.HasPrefix(path, "test/") || strings.HasPrefix(path, "scripts/")
	})
}

// Types of log fields, as the reference names them.
const (
	textField   = "string"
	numberField = "number"
	switchField = "boolean"
	timeField   = "time (RFC 3339)"
	listField   = "list of strings"
)

// fieldMethods are the methods of zerolog that add a field, with the type that it gets. The program may
// use no others.
var fieldMethods = map[string]string{
	"Str": textField, "Stringer": textField, "Bytes": textField, "AnErr": textField, "Err": textField,
	"Int": numberField, "Int64": numberField, "Uint64": numberField, "Float64": numberField, "Dur": numberField,
	"Bool": switchField, "Time": timeField, "Strs": listField, "Stringers": listField,
}

// otherMethods of zerolog add fields whose types the code does not show.
var otherMethods = []string{"Any", "Interface", "Fields", "Object", "EmbedObject", "Array", "Dict", "Errs", "RawJSON"}

// logFields has the types of the fields and, for each type, where a field has it.
type logFields map[string]map[string]string

func (f logFields) add(name, kind, place string) {
	if f[name] == nil {
		f[name] = map[string]string{}
	}
	f[name][kind] = place
}

// Databases for logs take the type of a field from the first line that has it, and reject lines in which
// it has another one.
func TestTheReferenceHasTheOneTypeOfEachLogField(t *testing.T) {
	fields := logFields{"time": {timeField: ""}, "level": {textField: ""}, "msg": {textField: ""}, "error": {textField: ""}}
	fields.addRequestLine(t)
	for _, path := range productSources(t) {
		fields.addFile(t, path)
	}
	names := map[string][]string{} // by type
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		if len(fields[name]) > 1 {
			t.Errorf("the log field %q has several types: %v", name, fields[name])
		}
		for kind := range fields[name] {
			names[kind] = append(names[kind], "`"+name+"`")
		}
	}
	var b strings.Builder
	b.WriteString("| Type | Fields |\n| --- | --- |\n")
	for _, kind := range slices.Sorted(maps.Keys(names)) {
		fmt.Fprintf(&b, "| %s | %s |\n", kind, strings.Join(names[kind], ", "))
	}
	if err := docpage.Check(repo.Path(t, logReference), "log fields", b.String(), *update); err != nil {
		t.Error(err)
	}
}

// addRequestLine adds the fields of the access log, which are not written by methods of zerolog.
func (f logFields) addRequestLine(t *testing.T) {
	t.Helper()
	for name, value := range accessLine(t) {
		switch value.(type) {
		case string:
			if name != "message" && name != "time" { // the program itself calls it msg
				f.add(name, textField, "the access log")
			}
		case float64:
			f.add(name, numberField, "the access log")
		default:
			t.Errorf("field %s of the access log is %v", name, value)
		}
	}
	f.add("via", textField, "the access log") // only of requests that another gateway forwarded
	f.add("grpc_status", textField, "the access log")
	f.add("detail", textField, "the access log")
	f.add("cache", textField, "the access log")
	f.add("key_name", textField, "the access log")
	f.add("limit_name", textField, "the access log")
	f.add("failed", switchField, "the access log")
	f.add("billed", switchField, "the access log")
	f.add("key_expired", switchField, "the access log")
	f.add("input_tokens", numberField, "the access log") // only of requests that a limit with a cost has counted
	f.add("output_tokens", numberField, "the access log")
	f.add("cached_tokens", numberField, "the access log")
	f.add("cache_write_tokens", numberField, "the access log")
	f.add("charged", numberField, "the access log")
	f.add("model", textField, "the access log")
	f.add("cost", numberField, "the access log")
	f.add("estimated", switchField, "the access log")
}

// accessLine sends one request through a gateway and returns the fields of its line in the access log.
func accessLine(t *testing.T) (fields map[string]any) {
	t.Helper()
	var text bytes.Buffer
	log := zerolog.New(&text)
	gateway := proxytest.Start(t, proxytest.Config{
		Routes:  `{upstreams: [{name: up, endpoints: ["${SERVICE}"]}], routes: [{name: all, upstream: up}]}`,
		Service: http.NotFoundHandler(),
		Plane:   dataplane.Config{AccessLog: dataplane.AccessLog{Log: &log}},
	})
	gateway.Get("/")
	gateway.Stop() // the line is written after the response
	if err := json.Unmarshal(text.Bytes(), &fields); err != nil {
		t.Fatalf("the access log is %q: %v", &text, err)
	}
	return fields
}

// addFile adds the fields that the code of a file gives to log lines.
func (f logFields) addFile(t *testing.T, path string) {
	t.Helper()
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, path, nil, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	ast.Inspect(file, func(n ast.Node) bool {
		call, ok := n.(*ast.CallExpr)
		if !ok || len(call.Args) != 2 { // functions for flags have the same names and more arguments
			return true
		}
		method, ok := call.Fun.(*ast.SelectorExpr)
		if !ok {
			return true
		}
		if receiver, ok := method.X.(*ast.Ident); ok && receiver.Name == "admincalls" { // its Object is no log field
			return true
		}
		place := files.Position(method.Sel.Pos()).String()
		name, literal := call.Args[0].(*ast.BasicLit)
		switch kind := fieldMethods[method.Sel.Name]; {
		case !literal:
		case kind != "":
			text, _ := strconv.Unquote(name.Value)
			f.add(text, kind, place)
		case slices.Contains(otherMethods, method.Sel.Name) && !strings.HasSuffix(path, "accesslog.go"):
			t.Errorf("%s: %s does not show the type of the log field", place, method.Sel.Name)
		}
		return true
	})
}

// Users filter the log by these names.
func TestTheReferenceListsEventsThatTheCodeLogs(t *testing.T) {
	page, err := os.ReadFile(repo.Path(t, logReference))
	if err != nil {
		t.Fatal(err)
	}
	_, table, _ := strings.Cut(string(page), "| `msg` | fields |\n| --- | --- |\n")
	table, _, _ = strings.Cut(table, "\n\n")
	literals := literalsOfTheCode(t)
	names := regexp.MustCompile("`([^`]+)`").FindAllStringSubmatch(table, -1)
	if len(names) < 50 {
		t.Fatalf("found only %d names", len(names))
	}
	for _, name := range names {
		first, last := "", name[1] // "member joined" is put together from two parts
		if i := strings.LastIndexByte(last, ' '); i >= 0 {
			first, last = last[:i+1], last[i+1:]
		}
		if !literals[name[1]] && (!literals[first] || !literals[last]) {
			t.Errorf("the code never logs %q", name[1])
		}
	}
}

// literalsOfTheCode returns all string literals without escapes outside of tests.
func literalsOfTheCode(t *testing.T) map[string]bool {
	t.Helper()
	all := map[string]bool{}
	literal := regexp.MustCompile(`"([^"\\\n]*)"`)
	for _, path := range productSources(t) {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		for _, found := range literal.FindAllSubmatch(text, -1) {
			all[string(found[1])] = true
		}
	}
	return all
}
