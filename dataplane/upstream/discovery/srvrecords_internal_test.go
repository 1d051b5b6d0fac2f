package discovery

import (
	"testing"
	"time"

	"github.com/miekg/dns"
)

func TestReadSRV(t *testing.T) {
	for _, c := range []struct {
		name    string
		records []string
		want    int
		ttl     time.Duration
		isEmpty bool
	}{
		{"an alias on the way, the shortest lifetime", []string{"a. 5 IN CNAME b.", "b. 60 IN SRV 1 2 80 X.Test.", "b. 60 IN SRV 1 2 81 x.test."}, 2, 5 * time.Second, false},
		{"the same twice", []string{"a. 9 IN SRV 1 2 80 x.", "a. 9 IN SRV 2 1 80 X."}, 1, 9 * time.Second, false},
		{"not served, as the name says", []string{"a. 9 IN SRV 0 0 0 ."}, 0, 9 * time.Second, false},
		{"no port, and a name that is none of a host", []string{"a. 9 IN SRV 1 2 0 x.", `a. 9 IN SRV 1 2 80 x\013\010y.`}, 0, 9 * time.Second, true},
		{"nothing", nil, 0, 24 * time.Hour, true},
	} {
		answer := new(dns.Msg)
		for _, text := range c.records {
			rr, err := dns.NewRR(text)
			if err != nil {
				t.Fatal(err)
			}
			answer.Answer = append(answer.Answer, rr)
		}
		got := readSRV(answer)
		if (len(got.records) == 0) != c.isEmpty || len(tidySRV(got.records)) != c.want || got.validFor != c.ttl {
			t.Errorf("%s: got %+v", c.name, got)
		}
	}
}

func TestALookupWithoutNameServersFails(t *testing.T) {
	if got := new(nameServers).findSRV(t.Context(), "_http._tcp.a.test.", ""); got.err == nil || len(got.answers) > 0 {
		t.Errorf("got %+v, want an error", got)
	}
}
