package api_test

import (
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/api"
)

// olderNode rejects unknown paths and parameters in the words of an older version. It has only
// POST /v1/routes, and returns the queries of the changes that it has made.
func olderNode(t *testing.T, unknown string, parameters ...string) (client *api.Client, applied *[]string) {
	t.Helper()
	applied = new([]string)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var problem *api.Problem
		for name, values := range r.URL.Query() {
			if !slices.Contains(parameters, name) {
				problem = api.NewProblem(http.StatusBadRequest, "?%s=%s: %s", name, values[0], unknown)
			}
		}
		if r.URL.Path != "/v1/routes" {
			problem = api.NewProblem(http.StatusNotFound, "no such resource: %s", r.URL.Path)
		}
		if problem != nil {
			w.Header().Set("Content-Type", api.ProblemType)
			w.WriteHeader(problem.Status)
			_ = json.NewEncoder(w).Encode(problem)
			return
		}
		*applied = append(*applied, r.URL.RawQuery)
		_, _ = w.Write([]byte(`{"version": 2}`))
	}))
	t.Cleanup(server.Close)
	client, err := api.New(server.URL, "", server.Client())
	if err != nil {
		t.Fatal(err)
	}
	return client, applied
}

func TestOptionsThatAnOlderNodeImpliesAreLeftOut(t *testing.T) {
	for _, c := range []struct {
		unknown    string
		parameters []string
		want       string
	}{
		{"unknown", []string{"prune"}, "prune=true"},                                  // 0.1.0
		{"unknown parameter", []string{"prune", "strict"}, "prune=true&strict=false"}, // 0.2.0
	} {
		client, applied := olderNode(t, c.unknown, c.parameters...)
		_, err := client.Apply(t.Context(), []byte("routes: []"), api.ApplyOptions{Force: true, Now: true, Prune: true})
		if err != nil || !slices.Equal(*applied, []string{c.want}) {
			t.Errorf("got the changes %q and the error %v, want %q", *applied, err, c.want)
		}
	}
}

func TestWhatAnOlderNodeCannotDoNamesTheVersionThatCan(t *testing.T) {
	client, applied := olderNode(t, "unknown")
	check := func(version string, status int, err error) {
		t.Helper()
		if p, ok := errors.AsType[*api.Problem](err); !ok || !p.IsTooOld() || p.Status != status || !strings.Contains(p.Detail, "needs meshgw "+version+" or later") {
			t.Errorf("got %v, want status %d and version %s", err, status, version)
		}
	}
	for version, o := range map[string]api.ApplyOptions{"0.2.0": {Strict: true}, "0.3.0": {Source: "ci", Force: true}} {
		_, err := client.Apply(t.Context(), []byte("routes: []"), o)
		check(version, http.StatusBadRequest, err)
	}
	_, err := client.DrainNode(t.Context(), "b")
	check("0.2.0", http.StatusNotFound, err)
	_, err = client.Undo(t.Context(), "1", api.ApplyOptions{})
	check("0.3.0", http.StatusNotFound, err)
	_, err = client.RemoveNode(t.Context(), "b")
	check("0.4.0", http.StatusNotFound, err)
	_, err = client.Invite(t.Context(), api.InviteRequest{})
	check("0.4.0", http.StatusNotFound, err)
	_, err = client.ForgetCertificate(t.Context(), "shop.example")
	check("0.5.0", http.StatusNotFound, err)
	_, err = client.CertificateStatus(t.Context(), "shop.example")
	check("0.6.0", http.StatusNotFound, err)
	_, err = client.RetryCertificate(t.Context(), "shop.example")
	check("0.6.0", http.StatusNotFound, err)
	_, err = client.ImportCertificates(t.Context(), nil)
	check("0.6.0", http.StatusNotFound, err)
	if len(*applied) > 0 {
		t.Errorf("changes were made without an option that was asked for: %q", *applied)
	}
}
