package follow

import (
	"context"
	"errors"
	"net/http"
	"slices"

	"github.com/meshgw/meshgw/api"
)

// Streams are the Envoys that the node is told about. ads.Server implements it.
type Streams interface {
	Streams() []api.EnvoyStream
	Forget(reported []api.EnvoyStream)
}

// report tells the node what the Envoys have acknowledged, and returns the mark of the state that is read next. The
// mark is empty if the node has not accepted the report. Envoys must get their updates all the same.
func (f *Follower) report(ctx context.Context) (mark string) {
	r := api.EnvoyReport{Streams: f.Streams.Streams()}
	if len(r.Streams) > 0 {
		r.Endpoints = f.offered
	} else if !f.Envoy.Routes {
		return "" // a mesh that has only gRPC clients never waits for Envoys
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	answer, err := f.node.ReportEnvoys(ctx, r)
	p, isRefused := errors.AsType[*api.Problem](err)
	if err != nil && (!isRefused || p.Status >= http.StatusInternalServerError) {
		return "" // the poll fails too, and logs why
	}
	f.Streams.Forget(r.Streams)
	if isRefused && !f.isReportRefused {
		f.log.Warn().Err(err).Msg("the node does not accept the report on Envoys, so commands cannot wait for them")
	}
	f.isReportRefused = isRefused
	return answer.Mark
}

// offeredEndpoints returns the URLs of the endpoints that Envoys may call directly. It includes unhealthy endpoints,
// which can recover at any moment.
func (f *Follower) offeredEndpoints(status *api.Status, v *envoyView) (urls []string) {
	for i := range status.Upstreams {
		u := &status.Upstreams[i]
		isNamed := v.Named[u.Name] != nil
		isDirect := f.snapshots.HasCluster(u.Name) && len(v.Local[u.Name]) > 0
		for _, e := range u.Endpoints {
			isLocal := e.Region == "" || e.Region == v.Region
			if e.Weight > 0 && (isNamed || (isDirect && isLocal)) {
				urls = append(urls, e.URL)
			}
		}
	}
	slices.Sort(urls)
	return slices.Compact(urls)
}
