package main

import (
	"bytes"
	"encoding/json"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"helm.sh/helm/v3/pkg/chart"
	"helm.sh/helm/v3/pkg/chart/loader"
	"helm.sh/helm/v3/pkg/chartutil"
	"helm.sh/helm/v3/pkg/engine"
	"sigs.k8s.io/yaml"
)

// kubernetes is the oldest release that the chart supports.
const kubernetes = "1.30"

// render returns the chart's objects, by kind and name.
func render(t *testing.T, c *chart.Chart, values string) (map[string]map[string]any, error) {
	t.Helper()
	var given map[string]any
	if err := yaml.Unmarshal([]byte(values), &given); err != nil {
		t.Fatal(err)
	}
	all, err := chartutil.ToRenderValues(c, given, chartutil.ReleaseOptions{Name: "meshgw", Namespace: "default", IsInstall: true}, nil)
	if err != nil {
		return nil, err
	}
	files, err := engine.Render(c, all)
	if err != nil {
		return nil, err
	}
	objects := map[string]map[string]any{}
	for name, text := range files {
		if filepath.Ext(name) != ".yaml" {
			continue
		}
		addObjects(t, objects, text)
	}
	return objects, nil
}

func addObjects(t *testing.T, objects map[string]map[string]any, manifests string) {
	t.Helper()
	for document := range strings.SplitSeq("\n"+manifests, "\n---\n") {
		var o map[string]any
		if err := yaml.UnmarshalStrict([]byte(document), &o); err != nil {
			t.Fatalf("%v in:\n%s", err, document)
		}
		if o != nil {
			meta, _ := o["metadata"].(map[string]any)
			objects[o["kind"].(string)+"/"+meta["name"].(string)] = o
		}
	}
}

func loadChart(t *testing.T) *chart.Chart {
	t.Helper()
	c, err := loader.LoadFile(built(t, "meshgw-*.tgz"))
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// Every value that changes the objects is set in one of these.
func TestTheChartAgainstTheSchemasOfKubernetes(t *testing.T) {
	t.Parallel()
	c, check := loadChart(t), newChecker(t)
	for name, values := range map[string]string{
		"defaults":      "",
		"two clusters":  "{meshCertificates: certs, meshServices: {nodes: [{ip: 192.0.2.1, annotations: {a: b}}, {ip: 192.0.2.2}], loadBalancerClass: example.com/lb, loadBalancerSourceRanges: [192.0.2.0/24]}, kubernetes: {enabled: true, sharedNamespaces: [shop]}}",
		"all of a kind": "{region: us, replicas: 5, join: [a, b], secret: s, meshCertificates: certs, tls: web, http3: true, service: {type: ClusterIP, annotations: {a: b}}, settings: {MESHGW_SHED_CPU: 0.9}, storage: {size: 2Gi, className: fast}, podAnnotations: {a: b}, nodeSelector: {disk: ssd}, tolerations: [{key: a, operator: Exists}], affinity: {nodeAffinity: {}}, imagePullSecrets: [{name: pull}], hostNetwork: true, priorityClassName: high, podLabels: {a: b}, metrics: {enabled: true}, extraEnv: [{name: A, value: b}], extraEnvFrom: [{secretRef: {name: a}}], extraVolumes: [{name: a, emptyDir: {}}], extraVolumeMounts: [{name: a, mountPath: /a}], extraPorts: [{containerPort: 5432}], kubernetes: {enabled: true, replicas: 3, image: a/b, controllerName: example.com/b, service: {type: NodePort}, podAnnotations: {a: b}, installPolicyDefinition: false, ingress: {class: a, service: {loadBalancerIP: 192.0.2.1}, separate: [{class: b}]}}}",
	} {
		objects, err := render(t, c, values)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if len(objects) < 5 {
			t.Errorf("%s: only %q", name, slices.Sorted(maps.Keys(objects)))
		}
		for id, o := range objects {
			if err := check(o); err != nil {
				t.Errorf("%s: %s: %v", name, id, err)
			}
		}
	}
}

func TestTheChartRefusesValuesThatItDoesNotKnow(t *testing.T) {
	t.Parallel()
	if _, err := render(t, loadChart(t), "{replica: 3}"); err == nil || !strings.Contains(err.Error(), "replica") {
		t.Errorf("got %v", err)
	}
}

// Argo CD renders the chart before each comparison, without access to the cluster.
func TestTheChartMakesTheSameEachTime(t *testing.T) {
	t.Parallel()
	first, err := render(t, loadChart(t), "")
	if err != nil {
		t.Fatal(err)
	}
	again, err := render(t, loadChart(t), "")
	if err != nil || !same(first, again) {
		t.Errorf("two renderings differ: %v", err)
	}
	if first["Secret/meshgw"] != nil || first["Job/meshgw-secret"] == nil {
		t.Errorf("the secret is not left to the job: %q", slices.Sorted(maps.Keys(first)))
	}
}

func TestSettingsArriveAsTheValuesFileHasThem(t *testing.T) {
	t.Parallel()
	objects, err := render(t, loadChart(t), `{region: "1", settings: {MESHGW_A: 10485760, MESHGW_B: 0.9, MESHGW_C: true, MESHGW_D: "0600", MESHGW_E: 'a "b" <c>'}}`)
	if err != nil {
		t.Fatal(err)
	}
	got := map[string]any{}
	for _, v := range container(objects)["env"].([]any) {
		variable := v.(map[string]any)
		got[variable["name"].(string)] = variable["value"]
	}
	for name, want := range map[string]string{"MESHGW_REGION": "1", "MESHGW_A": "10485760", "MESHGW_B": "0.9", "MESHGW_C": "true", "MESHGW_D": "0600", "MESHGW_E": `a "b" <c>`} {
		if got[name] != want {
			t.Errorf("%s is %v, want %q", name, got[name], want)
		}
	}
}

func TestTheNodesWatchTheirCertificates(t *testing.T) {
	t.Parallel()
	objects, err := render(t, loadChart(t), "tls: web")
	if err != nil {
		t.Fatal(err)
	}
	want := map[string]any{"name": "MESHGW_WATCH_CERTIFICATES", "value": "true"}
	env := container(objects)["env"].([]any)
	if !slices.ContainsFunc(env, func(variable any) bool { return same(variable, want) }) {
		t.Errorf("want %v in %v", want, env)
	}
}

func TestAnotherChartCanDependOnThisOne(t *testing.T) {
	t.Parallel()
	parent := &chart.Chart{Metadata: &chart.Metadata{
		APIVersion: "v2", Name: "shop", Version: "1.0.0",
		Dependencies: []*chart.Dependency{{Name: "meshgw", Version: "*", Condition: "meshgw.enabled"}},
	}}
	parent.AddDependency(loadChart(t))
	values := map[string]any{"global": map[string]any{"domain": "shop.example"}, "meshgw": map[string]any{"enabled": true, "replicas": 3}}
	if err := chartutil.ProcessDependencies(parent, values); err != nil {
		t.Fatal(err)
	}
	objects, err := render(t, parent, "{global: {domain: shop.example}, meshgw: {enabled: true, replicas: 3}}")
	if err != nil {
		t.Fatal(err)
	}
	if set := objects["StatefulSet/meshgw"]; set == nil {
		t.Errorf("no nodes: %q", slices.Sorted(maps.Keys(objects)))
	}
}

// The plain manifest and the chart describe the same pods.
func TestTheManifestIsWhatTheChartMakes(t *testing.T) {
	t.Parallel()
	data, err := os.ReadFile("../../../deploy/kubernetes/meshgw.yaml")
	if err != nil {
		t.Fatal(err)
	}
	plain, check := map[string]map[string]any{}, newChecker(t)
	addObjects(t, plain, string(data))
	for id, o := range plain {
		if err := check(o); err != nil {
			t.Errorf("%s: %v", id, err)
		}
	}
	made, err := render(t, loadChart(t), "{secret: meshgw, meshCertificates: meshgw-certs}")
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{"terminationGracePeriodSeconds", "securityContext", "initContainers", "enableServiceLinks", "automountServiceAccountToken", "volumes"} {
		if got, want := podOf(made)[path], podOf(plain)[path]; !same(got, want) {
			t.Errorf("%s is %v in the chart and %v in the manifest", path, got, want)
		}
	}
	for _, key := range []string{"ports", "startupProbe", "readinessProbe", "livenessProbe", "lifecycle", "resources", "securityContext", "volumeMounts", "args"} {
		if got, want := container(made)[key], container(plain)[key]; !same(got, want) {
			t.Errorf("%s is %v in the chart and %v in the manifest", key, got, want)
		}
	}
}

// The controller for the Gateway API has the same rights and limits in both, and is there only if it is wanted.
func TestTheManifestOfTheControllerIsWhatTheChartMakes(t *testing.T) {
	t.Parallel()
	data, err := os.ReadFile("../../../deploy/kubernetes/gateway-api.yaml")
	if err != nil {
		t.Fatal(err)
	}
	plain := map[string]map[string]any{}
	addObjects(t, plain, string(data))
	made, err := render(t, loadChart(t), "{kubernetes: {enabled: true}}")
	if err != nil {
		t.Fatal(err)
	}
	without, err := render(t, loadChart(t), "")
	if err != nil {
		t.Fatal(err)
	}
	made["ClusterRole/meshgw-kubernetes"] = made["ClusterRole/default-meshgw-kubernetes"]
	for _, id := range []string{"ClusterRole/meshgw-kubernetes", "Role/meshgw-kubernetes"} {
		if got, want := made[id]["rules"], plain[id]["rules"]; got == nil || !same(got, want) {
			t.Errorf("%s has the rules %v in the chart and %v in the manifest", id, got, want)
		}
	}
	for id := range made {
		isIts := strings.Contains(id, "kubernetes") || strings.HasPrefix(id, "CustomResourceDefinition/")
		if isIts == (without[id] != nil) {
			t.Errorf("%s is there without the controller: %t", id, without[id] != nil)
		}
	}
}

// The rights for Ingresses are the same in both, and there only if some are served.
func TestTheRightsForIngressesAreWhatTheChartMakes(t *testing.T) {
	t.Parallel()
	data, err := os.ReadFile("../../../deploy/kubernetes/ingress.yaml")
	if err != nil {
		t.Fatal(err)
	}
	plain := map[string]map[string]any{}
	addObjects(t, plain, string(data))
	for values, want := range map[string]any{"": nil, "class: nginx, publishStatus: true": plain["ClusterRole/meshgw-ingress"]["rules"]} {
		made, err := render(t, loadChart(t), "{kubernetes: {enabled: true, ingress: {"+values+"}}}")
		if err != nil {
			t.Fatal(err)
		}
		if got := made["ClusterRole/default-meshgw-kubernetes-ingress"]["rules"]; !same(got, want) {
			t.Errorf("%q: got the rules %v, want %v", values, got, want)
		}
	}
}

func podOf(objects map[string]map[string]any) map[string]any {
	return objects["StatefulSet/meshgw"]["spec"].(map[string]any)["template"].(map[string]any)["spec"].(map[string]any)
}

func container(objects map[string]map[string]any) map[string]any {
	return podOf(objects)["containers"].([]any)[0].(map[string]any)
}

func same(a, b any) bool {
	x, _ := json.Marshal(a)
	y, _ := json.Marshal(b)
	return bytes.Equal(x, y)
}

// newChecker returns a function that checks an object by the schemas that Kubernetes
// publishes, which come with kubectl-validate. Unknown fields are errors.
func newChecker(t *testing.T) func(map[string]any) error {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), "go", "mod", "download", "-json", "sigs.k8s.io/kubectl-validate@v0.0.4").Output()
	if err != nil {
		t.Fatal(err)
	}
	var module struct{ Dir string }
	if err := json.Unmarshal(out, &module); err != nil {
		t.Fatal(err)
	}
	return func(o map[string]any) error {
		group, kind := o["apiVersion"].(string), o["kind"].(string)
		path, id := "apis/"+group, map[string]string{"apps/v1": "io.k8s.api.apps.v1.", "batch/v1": "io.k8s.api.batch.v1.", "rbac.authorization.k8s.io/v1": "io.k8s.api.rbac.v1.", "policy/v1": "io.k8s.api.policy.v1.", "apiextensions.k8s.io/v1": "io.k8s.apiextensions-apiserver.pkg.apis.apiextensions.v1.", "v1": "io.k8s.api.core.v1."}[group]
		if group == "v1" {
			path = "api/v1"
		}
		url := "file://" + filepath.Join(module.Dir, "pkg/openapiclient/builtins", kubernetes, path+".json")
		compiler := jsonschema.NewCompiler()
		compiler.UseLoader(strictLoader{})
		schema, err := compiler.Compile(url + "#/components/schemas/" + id + kind)
		if err != nil {
			return err
		}
		return schema.Validate(o)
	}
}

// strictLoader reads schemas and forbids the fields that they don't name.
type strictLoader struct{ jsonschema.FileLoader }

func (l strictLoader) Load(url string) (any, error) {
	document, err := l.FileLoader.Load(url)
	forbidOthers(document)
	return document, err
}

func forbidOthers(v any) {
	switch v := v.(type) {
	case map[string]any:
		if _, object := v["properties"].(map[string]any); object && v["type"] == "object" {
			v["additionalProperties"] = false
		}
		for _, inner := range v {
			forbidOthers(inner)
		}
	case []any:
		for _, inner := range v {
			forbidOthers(inner)
		}
	}
}
