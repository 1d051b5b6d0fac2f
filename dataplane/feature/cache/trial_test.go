package cache_test

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/routetable/trial"
)

func TestATrialComparesOnlyTheLatenciesOfURLsThatNeitherTableHasStored(t *testing.T) {
	const pages = 100
	for name, keys := range map[string]string{
		"both tables have a cache":    `"upstream": "b", "cache": {}`,
		"the trial removes the cache": `"upstream": "b"`,
	} {
		t.Run(name, func(t *testing.T) {
			g := start(t, `"upstream": "a", "cache": {}`, func(w http.ResponseWriter, _ *http.Request) {
				w.Header().Set("Cache-Control", "max-age=3000")
			})
			visit := func(prefix string) {
				for i := range pages {
					g.send("GET", fmt.Sprint(prefix, i))
				}
			}
			visit("/stored/")
			next, counter := g.compile(`"routes": [{"name": "shop", `+keys+`}]`), new(trial.Counter)
			g.feature.Prepare(g.Table, next)
			g.Server.Publish(g.Table, &dataplane.Trial{
				Ref: "trial", Table: next, Key: trial.ByRequest, Split: new(trial.Trial).Split(2500), Counter: counter,
			})
			visit("/stored/")
			if counts := counter.Counts(); counts.Candidate().Requests == 0 || counts.Candidate().Typical != 0 {
				t.Errorf("for stored pages, the trial has %+v, want requests without a latency", counts.Candidate())
			}
			visit("/new/")
			if counts := counter.Counts(); counts.Candidate().Typical == 0 || counts.Current().Typical == 0 {
				t.Errorf("for new pages, the tables have %+v and %+v, want latencies", counts.Candidate(), counts.Current())
			}
		})
	}
}

func TestATrialComparesTheLatenciesOfRequestsThatCannotUseTheStoredResponse(t *testing.T) {
	const keys = `"cache": {"ignore_cookies": ["_ga"]}`
	for header, isCompared := range map[string]bool{
		"Authorization: Bearer abc": true,
		"Cookie: session=abc":       true,
		"Cookie: _ga=abc":           false,
	} {
		t.Run(header, func(t *testing.T) {
			g := start(t, `"upstream": "a", `+keys, func(w http.ResponseWriter, r *http.Request) {
				w.Header().Set("Vary", "Cookie")
				w.Header().Set("Cache-Control", "max-age=3000")
				if r.Header.Get("Authorization") != "" || r.Header.Get("Cookie") != "" {
					w.Header().Set("Cache-Control", "private")
				}
			})
			g.send("GET", "/")
			next, counter := g.compile(`"routes": [{"name": "shop", "upstream": "b", `+keys+`}]`), new(trial.Counter)
			g.feature.Prepare(g.Table, next)
			g.Server.Publish(g.Table, &dataplane.Trial{
				Ref: "trial", Table: next, Key: trial.ByRequest, Split: new(trial.Trial).Split(2500), Counter: counter,
			})
			for range 100 {
				g.send("GET", "/", header)
			}
			counts := counter.Counts()
			if (counts.Candidate().Typical > 0) != isCompared || (counts.Current().Typical > 0) != isCompared {
				t.Errorf("the tables have %+v and %+v, want latencies: %t", counts.Candidate(), counts.Current(), isCompared)
			}
		})
	}
}
