package routefile_test

import (
	"strings"
	"testing"

	"github.com/meshgw/meshgw/routetable/routefile"
)

func TestAFileOfAnotherProgramIsNamedOnce(t *testing.T) {
	t.Parallel()
	for file, want := range map[string]string{
		"_format_version: '3.0'\nservices: []\nroutes: []\n":                         "f:1:1: this is a Kong configuration: convert it with `meshgw import kong",
		"apiVersion: v1\nkind: ConfigMap\ndata:\n  routes.yaml: |\n    routes: []\n": "f:1:1: this is a Kubernetes object",
		"services: {web: {image: nginx}}\n":                                          "f:1:1: this is a file of another program",
		"log: {level: info}\nlisten: {http: ':80'}\n":                                "f:2:1: these are settings of a node",
		"listen: {http: ':80'}\nroutes: []\n":                                        "f:1:1: unknown key \"listen\"",
	} {
		_, err := routefile.Decode(nil, routefile.Source{Name: "f", Data: []byte(file)})
		if err == nil || !strings.HasPrefix(err.Error(), want) || strings.Count(err.Error(), "f:") != 1 {
			t.Errorf("%s\ngot %v, want %s", file, err, want)
		}
	}
}
