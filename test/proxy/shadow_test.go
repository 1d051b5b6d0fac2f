package proxy_test

import (
	"net/netip"
	"testing"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/test/poll"

	"github.com/meshgw/meshgw/routetable"
)

func TestAShadowLimitOnlyCountsWhatItWouldRefuse(t *testing.T) {
	for name, change := range map[string]func(*routetable.Spec){
		"of a route": func(s *routetable.Spec) {
			s.Limits[0].Rate = hourly(2)
		},
		"that may have to wait": func(s *routetable.Spec) {
			s.Limits[0].Rate, s.Limits[0].Scope, s.Limits[0].Wait = hourly(2), "", ""
		},
		"of a rate and concurrency": func(s *routetable.Spec) {
			s.Limits[0].Rate, s.Limits[0].Concurrency = hourly(2), 1
		},
		"of a tenant": func(s *routetable.Spec) {
			s.Limits, s.Routes[0].Limits = nil, nil
			s.Tenants = []routetable.Tenant{{
				Name: "l", Identify: &routetable.Identify{Header: "x-tenant", Value: "a"},
				Limits: &routetable.TenantLimits{Rate: hourly(2), Shadow: true},
			}}
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			rec, limiter := startRecorder(t, nil), newLone()
			spec := limitedSpec(rec.addr, routetable.Limit{Name: "l", Shadow: true})
			change(spec)
			limit := "l"
			if spec.Limits == nil {
				limit = "tenant/l"
			}
			g := startGateway(t, dataplane.Config{Limiter: limiter, TrustedProxies: []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}}, spec)
			for i := range 5 {
				if a := g.fetch(t, "x-tenant: a"); a.StatusCode != 200 || a.Header.Get("RateLimit") != "" {
					t.Errorf("request %d: %d %v", i, a.StatusCode, a.Header)
				}
				poll.Until(t, "it is counted", func() bool {
					return g.decisions(t, limit, "allow")+max(0, g.decisions(t, limit, "would_deny")) == float64(i+1)
				})
			}
			if got := g.decisions(t, limit, "would_deny"); got != 3 {
				t.Errorf("%v would be refused, want 3", got)
			}
			if got := g.decisions(t, limit, "deny"); got != 0 {
				t.Errorf("%v are said to be refused", got)
			}
			for s := range limiter.engine.Keys(limiter.now()) {
				if s.Limit.Slots > 0 && s.Admitted != 0 {
					t.Errorf("%d slots were not given back", s.Admitted)
				}
			}
		})
	}
}
