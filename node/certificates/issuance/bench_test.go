package issuance_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/node/certificates/issuance"
)

// many returns a store with a certificate for each of count names.
func many(count int) (s *issuance.Store, names []string) {
	s = newStore()
	for i := range count {
		name := fmt.Sprintf("www.customer-%05d.example", i)
		c := certificate(noon)
		c.Chain, c.Key = strings.Repeat("x", 3000), strings.Repeat("y", 241)
		s.Succeed("a", name, c)
		names = append(names, name)
	}
	for {
		if data, oversized := s.Changes(1250); data == nil && !oversized {
			return s, names
		}
	}
}

func BenchmarkPlan(b *testing.B) {
	s, names := many(20_000)
	view := issuance.View{Self: "a", Nodes: []string{"a", "b", "c"}}
	for b.Loop() {
		s.Plan(noon.Add(time.Hour), view, names)
	}
}

func BenchmarkOneMoreCertificate(b *testing.B) {
	s, names := many(20_000)
	other, _ := many(20_000)
	sent := 0
	for b.Loop() {
		s.Succeed("a", names[0], certificate(noon.Add(time.Duration(b.N)*time.Second)))
		digest := other.Digest()
		delta, err := s.Delta(digest)
		if err == nil {
			err = other.Merge(delta)
		}
		if err != nil {
			b.Fatal(err)
		}
		sent += len(digest) + len(delta)
	}
	b.ReportMetric(float64(sent)/float64(b.N), "B/op-sent")
}

func BenchmarkSnapshot(b *testing.B) {
	s, _ := many(20_000)
	for b.Loop() {
		b.SetBytes(int64(len(s.Snapshot())))
	}
}
