package meshroutes

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/gossip"
	"github.com/meshgw/meshgw/node/members/calls"
)

func TestANodeWithoutAnAnswerIsNamedWithTheReason(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		result calls.Result
		want   string
	}{
		"ready":          {calls.Result{Data: []byte("[]")}, ""},
		"hangs":          {calls.Result{Err: fmt.Errorf("call: %w", context.DeadlineExceeded)}, "no answer within 3s"},
		"failed":         {calls.Result{Err: gossip.ErrNotAlive}, "no answer: the node is not reachable"},
		"wrong key":      {calls.Result{Err: errors.New("no common key")}, "no answer: no common key"},
		"damaged answer": {calls.Result{Data: []byte("{")}, "no answer: unexpected end of JSON input"},
	} {
		got := checkOf(tt.result)
		if got.Unanswered != tt.want || got.Problems == nil || len(got.Problems) > 0 {
			t.Errorf("%s: got %+v, want %q", name, got, tt.want)
		}
	}
}

func TestAnApplyChangesNothingIfANodeCannotServeIt(t *testing.T) {
	t.Parallel()
	a, asked := routesOf(t, "a", "r"), 0
	answer := func(data string) checkedRoutes {
		return checkedRoutes{Routes: a, callAll: func(_ context.Context, service string, _ []byte) []calls.Result {
			asked++
			return []calls.Result{{Node: "a", Data: []byte("[]")}, {Node: "b", Data: []byte(data)}, {Node: "c", Err: gossip.ErrNotAlive}}
		}}
	}
	file := []byte("routes: [{name: new, match: [{path: /new}], respond: {status: 200}}]")
	unable, warns := answer(`[{"object":"route/new","detail":"no file"}]`), answer(`[{"object":"route/new","detail":"no listener","warning":true}]`)
	for _, refused := range []struct {
		by      checkedRoutes
		options api.ApplyOptions
		reason  string
	}{
		{unable, api.ApplyOptions{Strict: true}, "b: route new: no file"},
		{unable, api.ApplyOptions{}, "b: route new: no file"},
		{warns, api.ApplyOptions{Strict: true}, "b: route new: no listener"},
	} {
		_, err := refused.by.Apply(t.Context(), file, refused.options)
		if p, ok := errors.AsType[*api.Problem](err); !ok || p.Status != 409 || !strings.Contains(p.Error(), refused.reason) {
			t.Errorf("%+v: got %v", refused.options, err)
		}
	}
	if v := a.Table().Version(); v != 1 {
		t.Errorf("version %d after a refusal", v)
	}
	asked = 0
	if _, err := unable.Apply(t.Context(), file, api.ApplyOptions{Force: true}); err != nil || a.Table().Version() != 2 || asked > 0 {
		t.Errorf("forced: %v, version %d, asked %d times", err, a.Table().Version(), asked)
	}
	asked = 0
	if c, err := unable.CheckMesh(t.Context(), file, api.ApplyOptions{}); err != nil || len(c.Nodes) > 0 || asked > 0 {
		t.Errorf("about no change: %+v, %v, asked %d times", c, err, asked)
	}
	file = []byte("routes: [{name: new, match: [{path: /new}], respond: {status: 204}}]")
	if applied, err := warns.Apply(t.Context(), file, api.ApplyOptions{}); err != nil || a.Table().Version() != 3 || len(applied.Warnings) != 2 {
		t.Errorf("with a warning and a silent node: %v, version %d, %+v", err, a.Table().Version(), applied.Warnings)
	}
}
