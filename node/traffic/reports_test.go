package traffic

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/telemetry"
	"github.com/meshgw/meshgw/node/members/calls"
)

func TestANodeReportsItsOwnRequestsAndThoseOfOthers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		nodes := map[string]*Reports{}
		call := func(_ context.Context, node, service string, request []byte) (calls.Result, error) {
			serve := map[string]func([]byte) ([]byte, error){Service: nodes[node].Serve, HistoryService: nodes[node].ServeHistory}[service]
			data, err := serve(request)
			return calls.Result{Node: node, Data: data, Err: err}, nil
		}
		callAll := func(ctx context.Context, service string, request []byte) []calls.Result {
			a, _ := call(ctx, "a", service, request)
			b, _ := call(ctx, "b", service, request)
			return []calls.Result{a, b}
		}
		ctx, stop := context.WithCancel(t.Context())
		for i, name := range []string{"a", "b"} {
			counts := telemetry.NewTraffic()
			nodes[name] = New(Config{
				Node: name, Region: "eu", Now: time.Now, CPU: func() float64 { return 0 }, Members: func() int { return 2 }, CallAll: callAll, Call: call,
			}, counts)
			go nodes[name].Run(ctx)
			for range 10 * (i + 1) {
				counts.Series("r").AddRequest(telemetry.Request{Took: time.Millisecond, Status: 200})
			}
		}
		time.Sleep(telemetry.Window)
		synctest.Wait()
		a := nodes["a"]
		own, all, busiest := a.Traffic(ctx, false), a.Traffic(ctx, true), a.BusiestTraffic(ctx)
		if own.Total.RPS <= 0 || len(all.Nodes) != 2 || all.Total != busiest.Total || all.Total.RPS <= 2*own.Total.RPS {
			t.Errorf("own %+v\nall %+v\nbusiest %+v", own, all, busiest)
		}
		for _, tt := range []struct {
			ask  api.TrafficHistoryOptions
			want uint64 // requests in the last hour
		}{
			{api.TrafficHistoryOptions{}, 10},
			{api.TrafficHistoryOptions{Node: "b"}, 20},
			{api.TrafficHistoryOptions{Mesh: true}, 30},
		} {
			h, err := a.TrafficHistory(ctx, tt.ask)
			var got uint64
			for _, point := range h.Points {
				got += point.Requests
			}
			if err != nil || got != tt.want {
				t.Errorf("%+v: %v requests, %v, want %v", tt.ask, got, err, tt.want)
			}
		}
		stop()
		synctest.Wait()
	})
}
