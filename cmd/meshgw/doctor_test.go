package main

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/api"
)

func TestDoctorSaysByItsExitCodeWhatItFound(t *testing.T) {
	found := api.Check{Name: api.CheckErrors, Summary: "3 requests failed", Findings: []api.Finding{
		{What: "3 requests: upstream_timeout", Nodes: []string{"a", "b"}, Since: time.Unix(0, 0), RequestID: "id", Next: "meshgw trace id"},
	}}
	for name, test := range map[string]struct {
		answer any
		status int
		exit   int
		want   []string
	}{
		"nothing": {api.Diagnosis{OK: true, Checks: []api.Check{{Name: api.CheckRoutes, OK: true, Summary: "3 nodes"}}}, 200, exitOK, []string{"1  ok       routes        3 nodes\n"}},
		"a finding": {
			api.Diagnosis{
				Checks:     []api.Check{found},
				Incidents:  []api.Incident{{Finding: found.Findings[0], State: api.IncidentHarming}},
				Unanswered: []api.Unanswered{{Node: "c", Reason: "no"}},
			},
			200, exitFailed,
			[]string{"1  FINDING  errors        3 requests failed\n", "3 requests: upstream_timeout (since 1970-01-01", " [a b]\n", "run: meshgw trace id --admin http://127.0.0.1:", "c did not respond: no\n"},
		},
		"no leave to look": {api.NewProblem(http.StatusUnauthorized, "asks for a token"), 401, exitUsage, []string{"meshgw: ", "asks for a token"}},
	} {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path != "/v1/doctor" {
				t.Errorf("asked for %s", r.URL)
			}
			if test.status != 200 {
				w.Header().Set("Content-Type", api.ProblemType)
			}
			w.WriteHeader(test.status)
			_ = json.NewEncoder(w).Encode(test.answer)
		}))
		var out strings.Builder
		if exit := run(t.Context(), []string{"doctor", "--admin", s.URL}, &out, &out); exit != test.exit {
			t.Errorf("%s: exit %d, want %d", name, exit, test.exit)
		}
		for _, want := range test.want {
			if !strings.Contains(out.String(), want) {
				t.Errorf("%s: no %q in\n%s", name, want, out.String())
			}
		}
		s.Close()
	}
}

func TestCommandsOfFindingsAskTheSameNode(t *testing.T) {
	for _, tt := range [][3]string{
		{"meshgw status", "", "meshgw status"},
		{"meshgw status", " --admin x", "meshgw status --admin x"},
		{"meshgw reload # on each", " --admin x", "meshgw reload --admin x # on each"},
		{"meshgw agent --help", " --admin x", "meshgw agent --help"},
		{"meshgw routes validate r.yaml # on a", " --admin x", "meshgw routes validate r.yaml # on a"},
		{"ss -s", " --admin x", "ss -s"},
	} {
		if got := withClientArgs(tt[0], tt[1]); got != tt[2] {
			t.Errorf("%q, want %q", got, tt[2])
		}
	}
	var cmd cobra.Command
	addClientFlags(&cmd)
	if err := cmd.ParseFlags([]string{"--admin", "https://h:1", "--token", "secret", "--ca", "my ca.pem"}); err != nil {
		t.Fatal(err)
	}
	if got := clientArgs(&cmd); got != " --admin https://h:1 --ca 'my ca.pem'" {
		t.Errorf("got %q", got)
	}
}

func TestTheDoctorPrintsIncidentsFirstAndEachFindingOnce(t *testing.T) {
	var parts []api.Finding
	for _, name := range []string{"a", "b", "c", "d"} {
		parts = append(parts, api.Finding{Code: "upstream_slow", Upstream: name, What: "service " + name, Next: "meshgw status"})
	}
	d := api.Diagnosis{
		Checks:    []api.Check{{Name: api.CheckErrors, Findings: parts[:2], Notes: parts[2:]}},
		Incidents: []api.Incident{{Finding: api.Finding{What: "the cause"}, State: api.IncidentHarming, Parts: parts}},
	}
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(d)
	}))
	defer s.Close()
	for flag, want := range map[string]int{"--all=false": 3, "--all": 4} {
		var out strings.Builder
		run(t.Context(), []string{"doctor", flag, "--admin", s.URL}, &out, &out)
		lines := strings.Split(out.String(), "\n")
		isFirst := strings.HasPrefix(lines[0], "HARMING") && strings.HasSuffix(lines[1], "- the cause")
		if !isFirst || strings.Count(out.String(), "service ") != want {
			t.Errorf("%s: want the cause first, and %d parts, in\n%s", flag, want, out.String())
		}
	}
}

func TestANoteBelongsToAnIncidentByItsCodeAndSubject(t *testing.T) {
	lead := api.Finding{Code: "upstream_slow", Upstream: "shop", What: "shop is slow; 4 requests/s fail"}
	incidents := []api.Incident{{Finding: lead}, {Finding: api.Finding{Code: "certificate_expiring"}}}
	for name, test := range map[string]struct {
		note api.Finding
		want bool
	}{
		"other words":      {api.Finding{Code: "upstream_slow", Upstream: "shop", What: "shop takes long"}, true},
		"another upstream": {api.Finding{Code: "upstream_slow", Upstream: "sho", What: "sho"}, false},
		"another code":     {api.Finding{Code: "few_errors", Upstream: "shop", What: "shop"}, false},
		"no subject":       {api.Finding{Code: "certificate_expiring"}, false},
	} {
		if got := isPartOf(incidents, test.note); got != test.want {
			t.Errorf("%s: got %v, want %v", name, got, test.want)
		}
	}
}
