package routetable_test

import (
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/routetable"
)

func TestCountIsRefusedWhereItCannotWork(t *testing.T) {
	for want, edit := range map[string]func(*routetable.Limit){
		"with cost":        func(l *routetable.Limit) { l.Cost = "llm_tokens" },
		"with concurrency": func(l *routetable.Limit) { l.Concurrency = 5 },
		"with descriptor":  func(l *routetable.Limit) { l.Descriptor = &routetable.Descriptor{Domain: "d", Entries: []string{"k"}} },
		"with wait: 0":     func(l *routetable.Limit) { l.Wait = "0s" },
		`got "6xx"`:        func(l *routetable.Limit) { l.Count = []string{"200", "6xx"} },
		"empty":            func(l *routetable.Limit) { l.Count = []string{} },
	} {
		l := routetable.Limit{Name: "l", Rate: &routetable.Rate{N: 5, Per: time.Hour}, Count: []string{"2xx", "400-404"}}
		if problems := routetable.ValidateObject(&l); len(problems) > 0 {
			t.Fatal(problems)
		}
		edit(&l)
		if got := routetable.ValidateObject(&l).Errors(); len(got) != 1 || !strings.Contains(got[0].Message, want) {
			t.Errorf("got %v, want one error with %q", got, want)
		}
	}
}

func TestATCPRouteCannotCountByStatus(t *testing.T) {
	_, err := routetable.Compile(&routetable.Spec{
		Listeners: []routetable.Listener{{Name: "db", Address: ":5432", Protocol: "tcp"}},
		Upstreams: []routetable.Upstream{{Name: "db", Protocol: "tcp", Endpoints: []routetable.Endpoint{{URL: "tcp://10.0.0.1:5432"}}}},
		Limits:    []routetable.Limit{{Name: "l", Rate: &routetable.Rate{N: 5, Per: time.Hour}, Count: []string{"2xx"}}},
		Routes:    []routetable.Route{{Name: "db", Listeners: []string{"db"}, Upstream: "db", Limits: []string{"l"}}},
	})
	if err == nil || !strings.Contains(err.Error(), "counts by status") {
		t.Errorf("got %v, want an error about count", err)
	}
}
