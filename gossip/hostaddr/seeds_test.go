package hostaddr_test

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/meshgw/meshgw/gossip/hostaddr"
)

type names map[string][]string

func (n names) LookupHost(_ context.Context, host string) ([]string, error) {
	if ips, ok := n[host]; ok {
		return ips, nil
	}
	return nil, errors.New("no such host")
}

func TestAnEndlessAnswerIsCut(t *testing.T) {
	got, err := hostaddr.LookupSeed(t.Context(), names{"mesh.test": make([]string, 5000)}, "mesh.test")
	if err != nil || len(got) != 1024 {
		t.Errorf("%d addresses, %v", len(got), err)
	}
}

func TestASeedStandsForAddresses(t *testing.T) {
	known := names{"mesh.test": {"192.0.2.1", "2001:db8::1"}}
	tests := map[string][]string{
		"192.0.2.7":      {"192.0.2.7:7946"},
		"192.0.2.7:1":    {"192.0.2.7:1"},
		"2001:db8::7":    {"[2001:db8::7]:7946"},
		"[2001:db8::7]":  {"[2001:db8::7]:7946"},
		"[::1]:1":        {"[::1]:1"},
		"mesh.test":      {"192.0.2.1:7946", "[2001:db8::1]:7946"},
		"mesh.test:1":    {"192.0.2.1:1", "[2001:db8::1]:1"},
		"elsewhere.test": nil,
	}
	for seed, want := range tests {
		got, err := hostaddr.LookupSeed(t.Context(), known, seed)
		if !slices.Equal(got, want) || (err == nil) != (want != nil) {
			t.Errorf("%s: %v, %v, want %v", seed, got, err, want)
		}
	}
}
