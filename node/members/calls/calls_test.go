package calls

import (
	"errors"
	"slices"
	"testing"

	"github.com/meshgw/meshgw/api"
)

func TestNodesWithoutAValidResponseAreNamed(t *testing.T) {
	t.Parallel()
	answers, unanswered := Decode[int]([]Result{
		{Node: "a", Data: []byte("1")}, {Node: "b", Err: errors.New("timeout")}, {Node: "c", Data: []byte(`"x"`)}, {Node: "d", Data: []byte("4")},
	})
	if len(answers) != 2 || answers[0].Node != "a" || answers[0].Value != 1 || answers[1].Node != "d" || answers[1].Value != 4 {
		t.Errorf("got %+v", answers)
	}
	if len(unanswered) != 2 || unanswered[0] != (api.Unanswered{Node: "b", Reason: "timeout"}) || unanswered[1].Node != "c" {
		t.Errorf("got %+v", unanswered)
	}
	if _, none := Decode[int](nil); none == nil || !slices.Equal(none, []api.Unanswered{}) {
		t.Error("the list of nodes is null in JSON")
	}
}
