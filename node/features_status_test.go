package node

import (
	"context"
	"encoding/json"
	"testing"

	"github.com/meshgw/meshgw/dataplane/feature"
)

func TestTheStatusShowsWhatFeaturesReport(t *testing.T) {
	t.Parallel()
	n := New(testNodeConfig(t, "127.0.0.1"), "test", noLog())
	n.features.all = []feature.Feature{
		{Name: "busy", Status: func() any { return map[string]int{"entries": 3} }},
		{Name: "idle", Status: func() any { return nil }},
	}
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- n.Run(ctx) }()
	defer func() {
		stop()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	}()
	<-n.opened
	if n.plane == nil {
		t.FailNow()
	}
	<-n.mesh.Started()
	got, err := json.Marshal(n.Status().Features)
	if want := `{"busy":{"entries":3}}`; err != nil || string(got) != want {
		t.Errorf("got %s and error %v, want %s", got, err, want)
	}
}
