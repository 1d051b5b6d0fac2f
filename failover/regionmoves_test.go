package failover_test

import (
	"math"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/meshgw/meshgw/failover"
)

func failing(name string) failover.Region {
	r := well(name, 1)
	r.Judgement = failover.Judgement{Fault: failover.FaultErrors, Withheld: 1}
	return r
}

func TestRequestsLeaveAFailingRegionAsFarAsOthersCanTakeThem(t *testing.T) {
	small := well("us", 1)
	small.Room = 40
	barred := well("us", 1)
	barred.Barred = true
	recovering := well("us", 1)
	recovering.Withheld = 0.75
	for name, tt := range map[string]struct {
		regions []failover.Region
		want    []float64
	}{
		"a healthy region":       {[]failover.Region{failing("eu"), well("us", 1)}, []float64{0, 1}},
		"no other region":        {[]failover.Region{failing("eu")}, []float64{1}},
		"a small region":         {[]failover.Region{failing("eu"), small}, []float64{0.6, 0.4}},
		"another failing region": {[]failover.Region{failing("eu"), failing("us")}, []float64{1, 0}},
		"a barred region":        {[]failover.Region{failing("eu"), barred, well("ap", 1)}, []float64{0, 0, 1}},
		"a recovering region":    {[]failover.Region{failing("eu"), recovering}, []float64{0, 1}},
		"two other regions":      {[]failover.Region{failing("eu"), recovering, well("ap", 1)}, []float64{0, 0.25, 0.75}},
		"no endpoints at home":   {[]failover.Region{well("ap", 0), failing("eu"), well("us", 1)}, []float64{0, 0, 1}},
	} {
		got, _ := failover.SplitByRegion(start, own(100), tt.regions, nil)
		if !similarRate(got.Shares, tt.want...) || got.Refused > 1e-9 {
			t.Errorf("%s: shares %v and %v refused, want %v", name, got.Shares, got.Refused, tt.want)
		}
	}
}

func TestAFailingRegionKeepsNoRoundingError(t *testing.T) {
	for percent := range 100 {
		eu := failing("eu")
		eu.Delayed = float64(percent) / 100
		got, _ := failover.SplitByRegion(start, own(100), []failover.Region{well("ap", 0), eu, well("us", 1)}, nil)
		if got.Shares[1] != 0 {
			t.Errorf("with %d %% delayed, it keeps a share of %v", percent, got.Shares[1])
		}
	}
}

func TestOnlyNodesThatWouldUseAFailingRegionTestIt(t *testing.T) {
	for health, want := range map[float64]bool{0: true, 1: false} {
		regions := []failover.Region{well("ap", health), failing("eu"), well("us", 1)}
		got, _ := failover.SplitByRegion(start, own(100), regions, nil)
		if got.Moves[1].Probe != want {
			t.Errorf("with health %v at home: probe is %t", health, got.Moves[1].Probe)
		}
	}
}

func TestResultsRejectNoRequestAndMoveNoneToAFailingRegion(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		plain := rapid.SliceOfN(rapid.Custom(func(t *rapid.T) failover.Region {
			r := well("", float64(rapid.IntRange(0, 4).Draw(t, "health"))/4)
			r.Room = float64(rapid.IntRange(0, 150).Draw(t, "room"))
			return r
		}), 1, 4).Draw(t, "regions")
		judged := slices.Clone(plain)
		for i := range judged {
			judged[i].Judgement = rapid.SampledFrom([]failover.Judgement{
				{}, {Barred: true}, {Withheld: 0.5}, {Fault: failover.FaultHang, Withheld: 1},
			}).Draw(t, "judgement")
		}
		before, _ := failover.SplitByRegion(start, own(100), plain, nil)
		after, _ := failover.SplitByRegion(start, own(100), judged, nil)
		if after.Refused != before.Refused || math.Abs(sum(after.Shares)-sum(before.Shares)) > 1e-9 {
			t.Fatalf("%+v became %+v", before, after)
		}
		for i, r := range judged {
			isAvoided := r.Barred || r.Fault != failover.NoFault
			if (isAvoided && after.Shares[i] > before.Shares[i]) || (i > 0 && 100*after.Shares[i] > r.Room+1e-9) {
				t.Fatalf("region %d had %v, and has %v", i, before.Shares[i], after.Shares[i])
			}
		}
	})
}

func TestTheDelayAfterARecoveryAppliesOnce(t *testing.T) {
	var atHome, afar map[string]failover.RegionRecovery
	for second := range 63 {
		now := start.Add(time.Duration(second) * time.Second)
		eu := well("eu", float64(min(1, second)))
		var home, third failover.RegionSplit
		home, atHome = failover.SplitByRegion(now, own(100), []failover.Region{eu, well("us", 1)}, atHome)
		published := failover.OwnLevel(eu, home).Apply(well("eu", 1))
		regions := []failover.Region{well("ap", 0), published, well("us", 1)}
		third, afar = failover.SplitByRegion(now, own(100), regions, afar)
		if math.Abs(third.Shares[1]-home.Shares[0]) > 0.011 {
			t.Fatalf("after %ds it keeps %v, and gets %v from a third region", second, home.Shares[0], third.Shares[1])
		}
	}
}

func TestARegionHasTheLevelThatMostOfItsActiveNodesPublish(t *testing.T) {
	good := failover.Level{Basis: failover.BasisActive}
	bad := failover.Level{Basis: failover.BasisActive, Fault: failover.FaultErrors, Withheld: 100}
	idle := func(l failover.Level) failover.Level {
		l.Basis = failover.BasisIdle
		return l
	}
	for name, tt := range map[string]struct {
		nodes []failover.Level
		want  failover.Level
	}{
		"one of two fails":       {[]failover.Level{bad, good}, good},
		"two of three fail":      {[]failover.Level{bad, good, bad}, bad},
		"the others are idle":    {[]failover.Level{bad, idle(good), idle(good)}, bad},
		"all are idle":           {[]failover.Level{idle(bad), idle(good), idle(good)}, bad},
		"the only active serves": {[]failover.Level{idle(bad), idle(bad), good}, good},
		"no node has reported":   {nil, failover.Level{}},
	} {
		var peers []failover.Peer
		for i, level := range tt.nodes {
			loads := failover.Loads{Incarnation: 1, Loads: []failover.Load{{Upstream: "up", Level: level}}}
			peers = append(peers, failover.Peer{ID: string(rune('a' + i)), Region: "eu", Incarnation: 1, Loads: loads})
		}
		v := failover.NewView(failover.Peer{ID: "self", Region: "us"}, peers)
		got := v.Level("up", "eu")
		if got != tt.want {
			t.Errorf("%s: level %+v, want %+v", name, got, tt.want)
		}
	}
}

func TestARecoveredRegionDoesNotWaitWhileTheOtherRegionIsLimited(t *testing.T) {
	withheld := well("eu", 1)
	withheld.Withheld = 1
	for cause, tt := range map[string]struct{ before, after failover.Region }{
		"unhealthy endpoints": {well("eu", 0), well("eu", 1)},
		"errors":              {failing("eu"), withheld},
	} {
		for isLimited, want := range map[bool]float64{false: 0, true: 1} {
			us := well("us", 1)
			us.Limited = isLimited
			during, recoveries := failover.SplitByRegion(start, own(100), []failover.Region{tt.before, us}, nil)
			after, _ := failover.SplitByRegion(start.Add(time.Second), own(100), []failover.Region{tt.after, us}, recoveries)
			if during.Shares[0] != 0 || after.Shares[0] != want {
				t.Errorf("%s, limited %t: eu has the shares %v and then %v, want 0 and %v", cause, isLimited, during.Shares[0], after.Shares[0], want)
			}
		}
	}
}
