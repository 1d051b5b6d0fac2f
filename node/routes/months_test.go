package routes

import (
	"strings"
	"testing"

	"github.com/meshgw/meshgw/api"
)

func TestAMonthlyRateIsRefusedWhileAnOlderNodeIsAMember(t *testing.T) {
	t.Parallel()
	older := []string{"old-1"}
	r := openIn(t, "", Hooks{WithoutMonths: func() []string { return older }})
	apply := func(text string) error {
		_, err := r.Apply(t.Context(), []byte(text), api.ApplyOptions{})
		return err
	}
	monthly := []string{
		"limits: [{name: a, rate: 5/month}]",
		"limits: [{name: b, rate: 5/d, key: [tenant], plan_rates: {pro: 5/month}}]",
		"tenants: [{name: c, identify: {header: x-tenant, value: c}, limits: {rate: 5/month}}]",
	}
	for _, file := range monthly {
		if err := apply(file); err == nil || !strings.Contains(err.Error(), "old-1") || r.Table().Version() != 0 {
			t.Errorf("%s: got %v at version %d, want a refusal that names the node", file, err, r.Table().Version())
		}
	}
	if err := apply("tenants: [{name: d, identify: {header: x-tenant, value: 5/month}, limits: {rate: 150/30d}}]"); err != nil {
		t.Errorf("a file without a monthly rate: %v", err)
	}
	older = nil
	for _, file := range monthly {
		if err := apply(file); err != nil {
			t.Errorf("%s after the upgrade: %v", file, err)
		}
	}
}

func TestOverageIsRefusedWhileAnOlderNodeIsAMember(t *testing.T) {
	t.Parallel()
	older := []string{"old-1"}
	r := openIn(t, "", Hooks{WithoutOverage: func() []string { return older }})
	file := []byte("limits: [{name: a, rate: 5/d, key: [tenant], plan_rates: {pro: 5/month}, plan_overage: {pro: 3}}]")
	if _, err := r.Apply(t.Context(), file, api.ApplyOptions{}); err == nil || !strings.Contains(err.Error(), "old-1") {
		t.Errorf("got %v, want a refusal that names the node", err)
	}
	older = nil
	if _, err := r.Apply(t.Context(), file, api.ApplyOptions{}); err != nil {
		t.Errorf("after the upgrade: %v", err)
	}
}
