package enroll

import (
	"maps"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/bufbuild/protocompile"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/meshgw/meshgw/test/repo"
)

func TestTheJSONDocumentsAgreeWithTheProtoFile(t *testing.T) {
	compiler := protocompile.Compiler{Resolver: &protocompile.SourceResolver{ImportPaths: []string{repo.Path(t, "internal/state/formats")}}}
	messages := must(compiler.Compile(t.Context(), "enrollment.proto"))[0].Messages()
	names := map[reflect.Type]string{
		reflect.TypeFor[state](): "Enrollment", reflect.TypeFor[authority](): "Authority", reflect.TypeFor[invitation](): "Invitation",
		reflect.TypeFor[signed](): "Signed", reflect.TypeFor[pin](): "Pin", reflect.TypeFor[applicant](): "JoinRequest",
		reflect.TypeFor[joinResponse](): "JoinResponse", reflect.TypeFor[Grant](): "Grant", reflect.TypeFor[order](): "Order",
		reflect.TypeFor[newKeys](): "NewKeys", reflect.TypeFor[receipt](): "Receipt", reflect.TypeFor[claim](): "Claim",
	}
	if messages.Len() != len(names) {
		t.Fatalf("the file has %d messages, want %d", messages.Len(), len(names))
	}
	for kind, name := range names {
		described, written := map[string]string{}, map[string]string{}
		fields := messages.ByName(protoreflect.Name(name)).Fields()
		for i := range fields.Len() {
			described[string(fields.Get(i).Name())] = describedType(fields.Get(i))
		}
		for field := range kind.Fields() {
			key, _, _ := strings.Cut(field.Tag.Get("json"), ",")
			if field.IsExported() {
				written[key] = writtenType(field.Type, names)
			}
		}
		if !maps.Equal(described, written) {
			t.Errorf("%s has the fields\n%v\nbut the code writes\n%v", name, described, written)
		}
	}
}

func describedType(field protoreflect.FieldDescriptor) string {
	if field.IsMap() {
		return "map of " + describedType(field.MapValue())
	}
	name := field.Kind().String()
	if field.Message() != nil {
		name = string(field.Message().Name())
	}
	if field.IsList() {
		return "list of " + name
	}
	return name
}

func writtenType(kind reflect.Type, messages map[reflect.Type]string) string {
	special := map[reflect.Type]string{
		reflect.TypeFor[[]byte](): "bytes", reflect.TypeFor[time.Time](): "string", reflect.TypeFor[pins](): "list of Signed", reflect.TypeFor[*Grant](): "Grant",
	}
	maps.Copy(special, messages)
	switch {
	case special[kind] != "":
		return special[kind]
	case kind.Kind() == reflect.Map:
		return "map of " + writtenType(kind.Elem(), messages)
	case kind.Kind() == reflect.Slice:
		return "list of " + writtenType(kind.Elem(), messages)
	case kind.Kind() == reflect.Int:
		return "int64"
	}
	return kind.Kind().String()
}
