package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/test/repo"
)

// The tests that call run are not parallel, because controller-runtime keeps --kubeconfig in a global variable.
func TestCheckSaysByIngressWhatWillBeDifferent(t *testing.T) {
	file := filepath.Join(t.TempDir(), "all.yaml")
	ingress := func(name, annotation string) string {
		return `{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: ` + name + `, annotations: {` + annotation + `}}, spec: {ingressClassName: nginx, rules: [{host: ` + name + `.example.com, http: {paths: [{path: /, pathType: Prefix,
  backend: {service: {name: web, port: {number: 80}}}}]}}]}}`
	}
	text := ingress("same", `nginx.ingress.kubernetes.io/proxy-body-size: 8m`) + "\n---\n" + ingress("other", `nginx.ingress.kubernetes.io/proxy-cookie-path: / /a`) +
		"\n---\n{apiVersion: v1, kind: List, items: [" + ingress("closed", `nginx.ingress.kubernetes.io/auth-type: digest`) + ", {apiVersion: apps/v1, kind: Deployment}]}"
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	var out, errs bytes.Buffer
	if code := run(t.Context(), []string{"check", "-f", file}, &out, &errs); code != 1 || !strings.Contains(errs.String(), errClosed.Error()) {
		t.Errorf("got exit code %d and %s", code, &errs)
	}
	for _, want := range []string{"default/closed\n  auth-type: only basic is supported, so these paths answer 503\n", "default/other\n  proxy-cookie-path: ", "1 of 3 Ingresses"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("want %q, got\n%s", want, out.String())
		}
	}
	fromPowerShell := []byte{0xff, 0xfe}
	for _, c := range []byte(strings.ReplaceAll(text, "\n", "\r\n")) {
		fromPowerShell = append(fromPowerShell, c, 0)
	}
	if err := os.WriteFile(file, fromPowerShell, 0o600); err != nil {
		t.Fatal(err)
	}
	var again bytes.Buffer
	run(t.Context(), []string{"--kubeconfig", "unused", "check", "-f", file}, &again, &errs)
	if again.String() != out.String() {
		t.Errorf("in UTF-16: got %s and\n%s", &errs, &again)
	}
	if err := os.WriteFile(file, []byte("a: [\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if code := run(t.Context(), []string{"check", "-f", file}, &out, &errs); code != 1 || !strings.Contains(errs.String(), file+": document 1: ") {
		t.Errorf("got exit code %d and %s", code, &errs)
	}
	if code := run(t.Context(), []string{"check", "-f", file + ".missing"}, &out, &errs); code != 2 || !strings.Contains(errs.String(), file+".missing") {
		t.Errorf("with a missing file: got exit code %d and %s", code, &errs)
	}
}

func TestTheReferenceListsTheDifferencesThatCheckPrints(t *testing.T) {
	t.Parallel()
	guide := repo.Read(t, "docs/reference/ingress.md")
	for _, text := range commonDifferences() {
		if !strings.Contains(strings.ReplaceAll(string(guide), "`", ""), text) {
			t.Errorf("docs/reference/ingress.md lacks %q", text)
		}
	}
}

func TestCheckTellsTheTruth(t *testing.T) {
	const (
		rules     = `"rules": [{"host": "a.example.com", "http": {"paths": [{"path": "/", "pathType": "Prefix", "backend": {"service": {"name": "web", "port": {"number": 80}}}}]}}]`
		head      = `"apiVersion": "networking.k8s.io/v1", "kind": "Ingress", `
		body      = `"metadata": {"name": "a"}, "spec": {"ingressClassName": "nginx", ` + rules + `}`
		plain     = "{" + head + body + "}\n"
		classless = "{" + head + `"metadata": {"name": "b"}, "spec": {` + rules + "}}\n"
		named     = "--ingress-config=default/ingress-nginx-controller"
	)
	config := func(data string) string {
		return plain + "---\n{apiVersion: v1, kind: ConfigMap, metadata: {name: ingress-nginx-controller}, data: " + data + "}"
	}
	tcp := func(data string) string {
		return plain + "---\n{apiVersion: v1, kind: ConfigMap, metadata: {name: tcp-services}, data: " + data + "}"
	}
	passed := strings.Replace(plain, `"a"`, `"a", "annotations": {"nginx.ingress.kubernetes.io/ssl-passthrough": "true", "nginx.ingress.kubernetes.io/whitelist-source-range": "10.0.0.0/8"}`, 1)
	for name, c := range map[string]struct {
		text, flag string
		code       int
		want       []string
	}{
		"a list from the API server":    {text: `{"apiVersion": "networking.k8s.io/v1", "kind": "IngressList", "items": [{` + body + `}]}`, want: []string{"1 of 1 "}},
		"an array":                      {text: "[" + plain + "]", want: []string{"1 of 1 "}},
		"a sequence of JSON values":     {text: plain + classless, want: []string{"default/b\n", "has no class", "1 of 2 "}},
		"a cut sequence":                {text: plain + classless[:30], code: 1, want: []string{"document 2"}},
		"a document without a kind":     {text: plain + "---\na: b", code: 1, want: []string{"document 2"}},
		"a misplaced field":             {text: strings.Replace(plain, `"paths"`, `"path"`, 1), code: 1, want: []string{`unknown field "path"`}},
		"no Ingress":                    {text: "# nothing\n---\n{apiVersion: apps/v1, kind: Deployment}", code: 1, want: []string{"1 Deployment", "no Ingress was checked"}},
		"another class":                 {text: plain, flag: "--ingress-class=internal", code: 1, want: []string{"does not list nginx"}},
		"no class, by the flag":         {text: classless, flag: "--watch-ingress-without-class", want: []string{"1 of 1 "}},
		"an invalid host":               {text: strings.Replace(plain, "a.example", strings.Repeat("a", 64), 1), code: 1, want: []string{"not a valid host", "0 of 1 "}},
		"a missing ConfigMap":           {text: plain, flag: named, code: 1, want: []string{"there is no ConfigMap", "0 of 1 "}},
		"an empty ConfigMap":            {text: config("null"), flag: named, want: []string{"1 of 1 "}},
		"a ConfigMap that is unused":    {text: config("{block-cidrs: 10.0.0.1}"), want: []string{"block-cidrs", "--ingress-config", "0 of 1 "}},
		"keys without an effect":        {text: config("{worker-processes: '2', misspelled: a}"), flag: named, want: []string{"worker-processes", "misspelled", "1 of 1 "}},
		"a key that differs":            {text: config("{ssl-protocols: TLSv1.3}"), flag: named, want: []string{"ssl-protocols", "0 of 1 "}},
		"an unused annotation":          {text: strings.Replace(plain, `"a"`, `"a", "annotations": {"nginx.ingress.kubernetes.io/cors-max-age": "5"}`, 1), want: []string{"cors-max-age: no effect without enable-cors", "1 of 1 "}},
		"a key for the nodes":           {text: config("{use-proxy-protocol: 'true'}"), flag: named, want: []string{"proxy_protocol", "once the nodes have"}},
		"passthrough":                   {text: passed, flag: "--enable-ssl-passthrough", want: []string{"whitelist-source-range: it does not protect HTTPS", "1 of 1 "}},
		"passthrough that is off":       {text: passed, want: []string{"without --enable-ssl-passthrough", "1 of 1 "}},
		"unused TCP services":           {text: tcp("{5432: shop/db:5432}"), code: 1, want: []string{"without --tcp-services-configmap default/tcp-services\n1 of 1 "}},
		"passthrough and a global rule": {text: strings.Replace(config("{block-cidrs: 10.0.0.0/8}"), plain, passed, 1), flag: named + " --enable-ssl-passthrough", want: []string{"ingress-nginx-controller: it does not protect HTTPS"}},
		"an invalid TCP service":        {text: tcp("{5432: shop/db:5432, 22: git}"), flag: "--tcp-services-configmap=default/tcp-services", code: 1, want: []string{"TCP services\n  port 22 in ", "\"git\"\n1 of 1 "}},
		"a flag without a namespace":    {text: plain, flag: "--default-ssl-certificate=tls", code: 2, want: []string{"NAMESPACE/NAME"}},
	} {
		file := filepath.Join(t.TempDir(), "all.yaml")
		if err := os.WriteFile(file, []byte(c.text), 0o600); err != nil {
			t.Fatal(err)
		}
		var out bytes.Buffer
		code := run(t.Context(), append([]string{"check", "-f", file}, strings.Fields(c.flag)...), &out, &out)
		for _, want := range c.want {
			if code != c.code || !strings.Contains(out.String(), want) {
				t.Errorf("%s: want exit code %d and %q, got %d and\n%s", name, c.code, want, code, &out)
			}
		}
	}
}
