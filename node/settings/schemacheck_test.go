package settings

import (
	"os"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"go.yaml.in/yaml/v4"

	"github.com/meshgw/meshgw/test/docpage"
	"github.com/meshgw/meshgw/test/repo"
)

// schemaValidator returns a function that validates a YAML file against the published schema, as an editor does.
func schemaValidator(t *testing.T) func(text string) error {
	t.Helper()
	schema, err := jsonschema.NewCompiler().Compile(repo.Path(t, schemaFile))
	if err != nil {
		t.Fatal(err)
	}
	return func(text string) error {
		var value any
		if err := yaml.Unmarshal([]byte(text), &value); err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		return schema.Validate(value)
	}
}

// nodeAccepts reports whether a node accepts each key and value of the file. It ignores rules that span several settings.
func nodeAccepts(text string) bool {
	d := &draft{origin: map[string]string{}}
	d.document("meshgw.yaml", []byte(text))
	return len(d.mistakes) == 0
}

func TestTheSchemaAcceptsTheSettingsFilesOfTheRepository(t *testing.T) {
	validate := schemaValidator(t)
	for _, path := range repo.Glob(t, "node/settings/testdata/full.yaml", "deploy/systemd/meshgw.yaml", "deploy/packages/meshgw.yaml") {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		if err := validate(string(text)); err != nil {
			t.Errorf("%s: %v", path, err)
		}
	}
}

func TestTheSchemaAcceptsTheSettingsFilesOfTheDocs(t *testing.T) {
	validate := schemaValidator(t)
	examples := 0
	for _, path := range repo.Glob(t, "docs/*.md", "docs/reference/*.md") {
		page, err := docpage.Read(path)
		if err != nil {
			t.Fatal(err)
		}
		for _, block := range page.Blocks {
			if block.Language != "yaml" || !nodeAccepts(block.Text) {
				continue
			}
			examples++
			if err := validate(block.Text); err != nil {
				t.Errorf("%s:%d: %v", path, block.Line, err)
			}
		}
	}
	if examples == 0 {
		t.Error("found no settings files")
	}
}

func TestTheSchemaAcceptsEveryDefault(t *testing.T) {
	validate := schemaValidator(t)
	for _, s := range settings() {
		if s.Default == "" {
			continue
		}
		for _, text := range []string{s.Key + ": " + s.Default, s.Key + `: "` + s.Default + `"`} {
			if err := validate(text); err != nil {
				t.Errorf("%s: %v", text, err)
			}
		}
	}
}

func TestTheSchemaAcceptsShortForms(t *testing.T) {
	validate := schemaValidator(t)
	for _, text := range []string{
		``,
		`{log: null, tls: null, listen: {more: null, https: null}}`,
		`log.level: WARN`,
		`node: {name: 1, weight: "200"}`,
		`insecure: "true"`,
		`trusted_proxies: 10.0.0.0/8`,
		`cache: {size: 10MB}`,
		`cache: {size: 1.5gb}`,
		`gossip: {forget_failed_after: 1d}`,
		`drain: {accept_for: 0, finish_in: 1m30s}`,
		`log: {access: off}`,
		`listen: {https: ":443"}`,
		`listen: {https: {certificates: {cert: a.pem, key: a.key}}}`,
		`listen: {more: {name: a, address: ":81", tls: {certificates: {cert: a.pem, key: a.key}}}}`,
	} {
		if err := validate(text); err != nil {
			t.Errorf("%s: %v", text, err)
		}
	}
}

func TestTheSchemaRejectsMistakesThatANodeRejects(t *testing.T) {
	validate := schemaValidator(t)
	for _, text := range []string{
		`[node]`,
		`routes: []`,
		`node: eu-1`,
		`node: {label: eu-1}`,
		`node.label: eu-1`,
		`node: {name: [a, b]}`,
		`node: {weight: 0}`,
		`node.weight: heavy`,
		`insecure: maybe`,
		`log: {level: verbose}`,
		`log: {access: some}`,
		`tracing: {ratio: 1.5}`,
		`drain: {accept_for: 30}`,
		`drain: {accept_for: soon}`,
		`cache: {size: 10m}`,
		`gossip: {join: [{host: a}]}`,
		`listen: {http: localhost}`,
		`listen: {https: {port: ":443"}}`,
		`listen: {https: {certificates: [{cert: a.pem, key: a.key, chain: b.pem}]}}`,
		`listen: {more: [{name: a}]}`,
		`listen: {more: [{name: a, address: ":81", tls: {}}]}`,
	} {
		if validate(text) == nil {
			t.Errorf("the schema accepts %s", text)
		}
		if nodeAccepts(text) {
			t.Errorf("a node accepts %s", text)
		}
	}
}
