//go:build kubernetes

package lab

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/policy"
	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/policy/policykeys"
)

// The API server refuses a wrong value in each field of a Policy, and says in which.
func TestEachFieldOfAPolicyIsChecked(t *testing.T) {
	text, err := os.ReadFile(filepath.Join(filepath.Dir(here.manifest), "policy.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	var definition struct {
		Spec struct {
			Versions []struct {
				Schema struct {
					OpenAPIV3Schema property `json:"openAPIV3Schema"`
				} `json:"schema"`
			} `json:"versions"`
		} `json:"spec"`
	}
	if err := yaml.Unmarshal(text, &definition); err != nil {
		t.Fatal(err)
	}
	fields := 0
	for _, part := range []string{"route", "upstream"} {
		kind := map[string]string{"route": "HTTPRoute", "upstream": "Service"}[part]
		of := definition.Spec.Versions[0].Schema.OpenAPIV3Schema.Properties["spec"].Properties[part]
		of.eachField("spec."+part, func(value any) any { return value }, func(field string, wrong any) {
			fields++
			p := &unstructured.Unstructured{Object: map[string]any{
				"apiVersion": policy.Group + "/" + policy.Version, "kind": policy.Kind, "metadata": map[string]any{"name": "wrong", "namespace": "default"},
				"spec": map[string]any{"targetRefs": []any{map[string]any{"group": "", "kind": kind, "name": "a"}}, part: wrong},
			}}
			if err := here.objects.Create(t.Context(), p, client.DryRunAll); !apierrors.IsInvalid(err) || !strings.Contains(err.Error(), field) {
				t.Errorf("%s: got %v", field, err)
			}
		})
	}
	t.Logf("%d fields", fields)
	if fields < len(policykeys.Route())+len(policykeys.Upstream()) {
		t.Error("some keys are missing")
	}
}

// property is the schema of a field.
type property struct {
	Type       string              `json:"type"`
	Properties map[string]property `json:"properties"`
	Items      *property           `json:"items"`
	Values     *property           `json:"additionalProperties"`
}

// wrongValue returns a value of another type than the field has.
func (p property) wrongValue() any {
	if p.Type == "string" || p.Type == "" { // nothing: an integer or a string
		return []any{"a", "list"}
	}
	return "text"
}

// eachField calls try for each field below path, with an object that has a wrong value there. around puts a value into
// the objects that path names.
func (p property) eachField(path string, around func(any) any, try func(field string, wrong any)) {
	for name, of := range p.Properties {
		field, within := path+"."+name, func(value any) any { return around(map[string]any{name: value}) }
		try(field, within(of.wrongValue()))
		of.eachField(field, within, try)
		if of.Items != nil {
			item := func(value any) any { return within([]any{value}) }
			try(fmt.Sprintf("%s[0]", field), item([]any{}))
			of.Items.eachField(field+"[0]", item, try)
		}
		if of.Values != nil {
			try(field+".a", within(map[string]any{"a": of.Values.wrongValue()}))
		}
	}
}
