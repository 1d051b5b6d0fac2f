package dataplane_test

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/internal/testing/docpage"
)

// Types of log fields, as the reference names them.
const (
	textField   = "text"
	numberField = "number"
	switchField = "true or false"
	timeField   = "time (RFC 3339)"
	listField   = "list of texts"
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
	err := filepath.WalkDir("..", func(path string, d fs.DirEntry, err error) error {
		if d != nil && d.IsDir() && slices.Contains([]string{"../internal/testing", "../scripts"}, filepath.ToSlash(path)) {
			return fs.SkipDir // tools and tests
		}
		if err == nil && strings.HasSuffix(path, ".go") && !strings.HasSuffix(path, "_test.go") {
			fields.addFile(t, path)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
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
	b.WriteString("| type | fields |\n| --- | --- |\n")
	for _, kind := range slices.Sorted(maps.Keys(names)) {
		fmt.Fprintf(&b, "| %s | %s |\n", kind, strings.Join(names[kind], ", "))
	}
	if err := docpage.Check("../docs/reference.md", "log fields", b.String(), *update); err != nil {
		t.Error(err)
	}
}

// addRequestLine adds the fields of the access log, which are not written by methods of zerolog.
func (f logFields) addRequestLine(t *testing.T) {
	t.Helper()
	up := startRecorder(t, nil)
	g := startGateway(t, dataplane.Config{}, toUpstream(up.addr))
	g.dial(t).send(get).answer("GET")
	g.stop()
	for name, value := range lines(t, g.log.String())[0] {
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
