package status

import (
	"context"
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/telemetry"
	"github.com/meshgw/meshgw/node/doctor"
	"github.com/meshgw/meshgw/node/machine"
	"github.com/meshgw/meshgw/node/members/calls"
	"github.com/meshgw/meshgw/node/traffic"
)

// BenchmarkPageOfALargeMesh measures what a node computes for an open status page in a mesh of
// 100 nodes, 200 upstreams and 2,000 routes: one refresh of each topic that asks all nodes.
func BenchmarkPageOfALargeMesh(b *testing.B) {
	counts := telemetry.NewTraffic()
	for r := range 2000 {
		for i := range 20 + 2000/(r+1) {
			counts.Series(fmt.Sprint("route-", r)).AddRequest(telemetry.Request{Took: time.Duration(1+i%300) * time.Millisecond, Status: 200, Out: 5000})
		}
	}
	counts.Advance(time.Time{})
	b.Run("traffic", func(b *testing.B) {
		var query []byte
		page := traffic.New(traffic.Config{Members: func() int { return 100 }, CallAll: func(_ context.Context, _ string, request []byte) []calls.Result {
			query = request
			return nil
		}}, counts)
		page.BusiestTraffic(b.Context())
		benchmarkAnswers(b, func(i int) ([]byte, error) {
			return traffic.New(traffic.Config{Node: fmt.Sprint("node-", i), Region: fmt.Sprint(i % 5)}, counts).Serve(query)
		}, func(answers []calls.Result) any {
			all := func(context.Context, string, []byte) []calls.Result { return answers }
			return traffic.New(traffic.Config{Members: func() int { return 100 }, CallAll: all}, counts).BusiestTraffic(b.Context())
		})
	})
	b.Run("history", func(b *testing.B) {
		now, hour := time.Now(), traffic.NewHistory()
		for i := range 360 {
			hour.Add(now.Add(time.Duration(i-360)*10*time.Second), map[string]telemetry.Count{"r": counts.Routes()["route-0"]}, .3)
		}
		benchmarkRefresh(b, func(int) api.TrafficHistory { return hour.Total(now) }, func(all []api.TrafficHistory) any { return traffic.MergeHistories(now, all) })
	})
	b.Run("doctor", func(b *testing.B) {
		benchmarkRefresh(b, func(i int) doctor.Facts {
			f := doctor.Facts{Node: fmt.Sprint("node-", i), Region: fmt.Sprint(i % 5), Traffic: trafficHistory(counts)}
			for u := range 200 {
				f.Upstreams = append(f.Upstreams, doctor.Upstream{Name: fmt.Sprint("upstream-", u), Total: map[string]int{"1": 1, "2": 1}})
			}
			for m := range 100 {
				f.Members = append(f.Members, doctor.Member{Name: fmt.Sprint("node-", m), Region: "1", Host: "10.0.0.1", Status: api.MemberAlive, Reached: true, Heard: .5})
			}
			return f
		}, func(facts []doctor.Facts) any {
			s := doctor.Survey{Now: time.Now()}
			for _, f := range facts {
				s.Answers = append(s.Answers, doctor.NodeReport{Facts: f, Asked: s.Now, Answered: s.Now})
			}
			return doctor.Diagnose(s)
		})
	})
}

// benchmarkRefresh measures decoding the answers of 100 nodes, merging them and encoding the result.
func benchmarkRefresh[T any](b *testing.B, answerOf func(i int) T, merge func([]T) any) {
	b.Helper()
	benchmarkAnswers(b, func(i int) ([]byte, error) { return json.Marshal(answerOf(i)) }, func(answers []calls.Result) any {
		decoded, _ := calls.Decode[T](answers)
		all := make([]T, len(decoded))
		for i, a := range decoded {
			all[i] = a.Value
		}
		return merge(all)
	})
}

func benchmarkAnswers(b *testing.B, answerOf func(i int) ([]byte, error), merge func([]calls.Result) any) {
	b.Helper()
	answers, size := make([]calls.Result, 100), 0
	for i := range answers {
		data, err := answerOf(i)
		if err != nil {
			b.Fatal(err)
		}
		answers[i] = calls.Result{Node: fmt.Sprint("node-", i), Data: data}
		size += len(data)
	}
	began := machine.CPUTime()
	for b.Loop() {
		if _, err := json.Marshal(merge(answers)); err != nil {
			b.Fatal(err)
		}
	}
	b.ReportMetric(float64(size), "bytes")
	b.ReportMetric((machine.CPUTime()-began).Seconds()*1000/float64(b.N), "cpu-ms/op")
}
