package admin_test

import (
	"bufio"
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/api"
)

func TestThePageGetsOnlyWhatItShows(t *testing.T) {
	resp, err := http.Get(start(t, &node{}, nil, false) + "/v1/live?page=1")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	r, seen := bufio.NewReader(resp.Body), map[string]string{}
	for len(seen) < 9 {
		topic, data := next(t, r)
		seen[topic] = data
	}
	if !strings.Contains(seen["traffic"], "busiest") || !strings.Contains(seen["history"], `"mesh"`) {
		t.Errorf("traffic %s, history %s", seen["traffic"], seen["history"])
	}
	var status api.Status
	if err := json.Unmarshal([]byte(seen["status"]), &status); err != nil || len(status.Members) != 0 || len(status.Upstreams) != 1 {
		t.Errorf("status: %s, %v", seen["status"], err)
	}
}
