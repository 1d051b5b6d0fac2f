// Package staticfiles is the route action files, which serves static files from a directory.
//
// A site (site.go) turns a request into the name of a file. A search (search.go) finds that file in the directory
// (directory.go), which is the only code that opens files. ETags and small files are kept in a cache (cache.go), which
// one stat call validates for every request. hasher.go computes the ETags of large files. response.go, conditions.go
// and notfound.go make the response. check.go and watch.go report what a node cannot serve.
package staticfiles

import (
	"context"
	"errors"
	"path"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/internal/files"
	"github.com/meshgw/meshgw/internal/filter"
	"github.com/meshgw/meshgw/routetable"
)

// New returns the feature. roots are the absolute paths of the directories that routes may serve.
func New(host *filter.Host, roots []string) filter.Feature {
	f := &feature{
		roots:  roots,
		cache:  newCache(host),
		hasher: newHasher(),

		pageLookups: make(chan struct{}, maxLookups),
		// A client can repeat a failing request at any rate.
		log: host.Log.Sample(&zerolog.BurstSampler{Burst: 5, Period: time.Minute}),
		hashed: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "meshgw_files_hashed_bytes_total",
			Help: "Bytes of static files that were read to compute ETags.",
		}),
	}
	cached := prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "meshgw_files_cache_bytes",
		Help: "Memory that holds small static files and the ETags of static files.",
	}, func() float64 { return float64(f.cache.files.Bytes()) })
	w := newWatcher(roots, host.Log)
	run := func(ctx context.Context) {
		var wg sync.WaitGroup
		wg.Go(func() { f.hasher.run(ctx) })
		w.run(ctx)
		wg.Wait()
	}
	return filter.Feature{
		Name:      "files",
		Build:     f.build,
		Lacks:     f.lacks,
		Prepare:   w.prepare,
		Run:       run,
		Missing:   w.missing,
		ErrorBody: f.notFoundPage,
		Metrics:   []prometheus.Collector{f.hashed, cached},
	}
}

// feature is what the routes of a node share.
type feature struct {
	roots  files.Dirs
	cache  cache
	hasher *hasher
	log    zerolog.Logger
	hashed prometheus.Counter

	pageLookups chan struct{} // like site.lookups, for the not_found pages of all routes
}

func (f *feature) build(rule *routetable.Rule) (filter.Filter, error) {
	spec := rule.Spec.Files
	switch {
	case spec == nil:
		return nil, nil
	case !f.roots.Contain(spec.Dir):
		return nil, errors.New("the route's directory is not below the setting --files-root of this node")
	}
	return newSite(rule, newDirectory(f, path.Clean(spec.Dir))), nil
}
