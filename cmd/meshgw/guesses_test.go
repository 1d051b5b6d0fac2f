package main

import (
	"strings"
	"testing"

	"github.com/meshgw/meshgw/routetable/routefile"
)

func TestACommonGuessGetsTheRightHint(t *testing.T) {
	for _, name := range []string{"MESHGW_CA", "MESHGW_CERT", "MESHGW_KEY"} {
		t.Setenv(name, "")
	}
	for line, want := range map[string]string{
		"run":                    `did you mean "agent"?`,
		"start":                  `did you mean "agent"?`,
		"stop":                   `did you mean "drain"?`,
		"node":                   `did you mean "members"?`,
		"logs":                   `did you mean "requests"?`,
		"check":                  `did you mean "meshgw routes validate"?`,
		"validate":               `did you mean "meshgw routes validate"?`,
		"unban":                  `did you mean "meshgw ban remove"?`,
		"list":                   `"meshgw routes list" or`,
		"stauts":                 `did you mean "status"?`,
		"maint":                  `did you mean "maintenance"?`,
		"fun":                    `unknown command "fun" for "meshgw"` + "\n",
		"route ls":               `did you mean "list"?`,
		"tenants add":            `did you mean "create"?`,
		"tenant update":          `did you mean "put"?`,
		"secret create":          `did you mean "put"?`,
		"token delete":           `did you mean "revoke"?`,
		"cert list":              `did you mean "status"?`,
		"cache clear":            `did you mean "purge"?`,
		"routes explain GET":     "expected a URL or a path",
		"status --cert a.pem":    "each needs the other\n",
		"status --key sk-1":      "MESHGW_TOKEN",
		"cert import a --key b":  "--private-key",
		"tenant show a --key ci": "meshgw tenant key --help",

		"tenant create a --plan free --key sk-1": "give its hash with --sha256",
		"tenant key create a --key sk-1":         "give its hash with --sha256",
	} {
		var out strings.Builder
		code := run(t.Context(), strings.Fields(line), &out, &out)
		if code != exitUsage || !strings.Contains(out.String(), want) || strings.Contains(out.String(), "sk-1") {
			t.Errorf("meshgw %s: got exit code %d and %q, want %q", line, code, &out, want)
		}
	}
}

func TestBothFormsOfAVerbOrAGroupAreTheSameCommand(t *testing.T) {
	for line, want := range map[string]string{
		"route remove":         "routes delete",
		"tenants delete":       "tenant remove",
		"tenant keys create":   "tenant key create",
		"endpoint-sets delete": "endpoint-set remove",
		"limit show":           "limits show",
		"delete":               "remove",
	} {
		cmd, rest, err := rootCommand().Find(strings.Fields(line))
		if err != nil || len(rest) > 0 || cmd.CommandPath() != "meshgw "+want {
			t.Errorf("meshgw %s is %q with %v and %v, want %s", line, cmd.CommandPath(), rest, err, want)
		}
	}
}

func TestValidateSaysWhatItHasChecked(t *testing.T) {
	const text = "routes: [{name: a, hosts: a.test, upstream: 'http://10.0.0.1'}, {name: b, upstream: a}]"
	spec, problems := checkedSpec([]routefile.Source{{Name: "routes.yaml", Data: []byte(text)}})
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	if got, want := validSummary(1, spec), "valid: 1 file with 2 routes, 1 upstream"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
