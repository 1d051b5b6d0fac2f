package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestCheckSaysByIngressWhatWillBeDifferent(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "all.yaml")
	ingress := func(name, annotation string) string {
		return `{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: ` + name + `, annotations: {` + annotation + `}}, spec: {rules: [{host: ` + name + `.example.com, http: {paths: [{path: /, pathType: Prefix,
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
	if run(t.Context(), []string{"-kubeconfig", "unused", "check", "--f", file}, &again, &errs); again.String() != out.String() {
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
