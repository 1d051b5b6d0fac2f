package replica_test

import (
	"fmt"
	"testing"

	"github.com/meshgw/meshgw/routetable/replica"
)

// One decoder parses all objects of a message. An error in one must not affect the next.
func TestAnUnsoundObjectLeavesThoseAfterItAlone(t *testing.T) {
	t.Parallel()
	unsound := []string{
		`{"name":"bad","hologram":true}`, `{"name":"bad"} {"name":"more"}`, `{"name":7,"respond":{"status":418}}`, `null`, `[]`, `7`,
	}
	for _, bad := range unsound {
		s := replica.NewStore("a")
		data := forge(1, 0, "bad", bad)
		data = append(data, forge(2, 0, "good", `{"name":"good","respond":{"status":200}}`)...)
		data = append(data, forge(3, 0, "worse", bad)...)
		data = append(data, forge(4, 0, "last", `{"name":"last","hosts":["a.io"],"respond":{"status":204}}`)...)
		if bad == unsound[1] { // not JSON, so the whole message is rejected
			if err := s.Merge(data); err == nil || len(s.Table().CompiledRoutes()) > 0 {
				t.Errorf("%s: merged, %v", bad, ruleNames(s))
			}
			continue
		}
		if err := s.Merge(data); err != nil {
			t.Fatalf("%s: %v", bad, err)
		}
		got := fmt.Sprint(ruleNames(s), len(s.Unserved()))
		for _, r := range s.Table().CompiledRoutes() {
			got += fmt.Sprint(" ", r.Spec.Hosts, r.Respond.Status)
		}
		want := "[good last] 2 [] 200 [a.io] 204"
		if bad == unsound[0] { // what it is for is known
			want = "[bad good last] 2 [] 503 [] 200 [a.io] 204"
		}
		if got != want {
			t.Errorf("%s: got %s, want %s", bad, got, want)
		}
	}
}
