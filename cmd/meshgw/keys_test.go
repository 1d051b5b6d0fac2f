package main

import (
	"bytes"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/meshgw/meshgw/api"
)

// a is the node that is asked. b was away when the key was installed, and returns before it is used.
func TestKeysRotateGivesTheKeyToANodeThatReturns(t *testing.T) {
	holders, primary := []string{}, []string{}
	mux := http.NewServeMux()
	answer := func(pattern string, do func() any) {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, _ *http.Request) {
			if err := json.NewEncoder(w).Encode(do()); err != nil {
				t.Error(err)
			}
		})
	}
	answer("GET /v1/keys", func() any {
		if len(holders) == 0 {
			return api.GossipKeys{}
		}
		return api.GossipKeys{Keys: []api.GossipKey{{Fingerprint: "new", Nodes: holders, Primary: primary}}}
	})
	installs := 0
	answer("POST /v1/keys/install", func() any {
		installs++
		if installs == 1 {
			holders = []string{"a"}
		} else {
			holders = []string{"a", "b"}
		}
		return api.KeyChange{Fingerprint: "new"}
	})
	answer("POST /v1/keys/use", func() any {
		if len(holders) == 2 {
			primary = holders
		}
		return api.KeyChange{Fingerprint: "new"}
	})
	s := httptest.NewServer(mux)
	defer s.Close()
	var out bytes.Buffer
	if code := run(t.Context(), []string{"keys", "rotate", "--timeout", "1m", "--admin", s.URL}, &out, &out); code != exitOK {
		t.Errorf("exit %d: %s", code, out.String())
	}
}
