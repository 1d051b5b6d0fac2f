package admin_test

import (
	"net/http"
	"strings"
	"testing"
)

func TestProfilesDoNotShowTheCommandLine(t *testing.T) {
	url := start(t, &node{}, nil, false)
	if resp, body := ask(t, "GET", url+"/debug/pprof/cmdline", ""); resp.StatusCode != http.StatusNotFound || strings.Contains(body, "test") {
		t.Errorf("status %d: %q", resp.StatusCode, body)
	}
	if resp, _ := ask(t, "GET", url+"/debug/pprof/heap", ""); resp.StatusCode != http.StatusOK {
		t.Errorf("heap: status %d", resp.StatusCode)
	}
}
