package trial_test

import (
	"encoding/json"
	"net/netip"
	"reflect"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/meshgw/meshgw/routetable/trial"
)

// of5 is a trial at 5 % and then 25 % of the clients.
func of5(number uint64, node string) *trial.Trial {
	return &trial.Trial{
		Number: number, Node: node, Seed: node[:1] + strings.Repeat("5", 31), Base: number - 1, Steps: []trial.Share{500, 2500}, Key: trial.ByClientIP,
		Changes: []trial.Change{{Kind: "route", Name: "orders", After: json.RawMessage(`{"name":"orders"}`)}},
	}
}

func TestSharesAreParsedAsUsersWriteThem(t *testing.T) {
	for text, want := range map[string][]trial.Share{
		"5%": {500}, "5": {500}, "0%": {0}, "0.5%": {50}, "5,25": {500, 2500}, "5%, 25%, 100%": {500, 2500}, "0,5,50": {0, 500, 5000},
	} {
		if got, err := trial.ParseSteps(text); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%q is %v, %v; want %v", text, got, err, want)
		}
	}
	for _, text := range []string{"", "x", "-1", "101", "NaN", "60%", "100", "25,5", "5,5", "0.001", "5,,25", strings.Repeat("1,", 30)} {
		if got, err := trial.ParseSteps(text); err == nil {
			t.Errorf("%q is %v, want an error", text, got)
		}
	}
}

func TestKeysAreParsedAsUsersWriteThem(t *testing.T) {
	for text, want := range map[string]trial.Key{"": "client_ip", "tenant": "tenant", "header:X-User": "header:x-user"} {
		if got, err := trial.ParseKey(text); err != nil || got != want {
			t.Errorf("%q is %q, %v; want %q", text, got, err, want)
		}
	}
	for _, text := range []string{"cookie", "header:", "header:x y", "header"} {
		if got, err := trial.ParseKey(text); err == nil {
			t.Errorf("%q is %q, want an error", text, got)
		}
	}
}

// gets reports whether a client gets the candidate.
func gets(s trial.Split, hash uint64) bool {
	bucket := s.Bucket(hash)
	return bucket >= 0 && bucket < trial.CandidateBuckets
}

func TestAClientKeepsTheCandidateAsTheShareGrows(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		less := trial.Share(rapid.Uint32Range(0, uint32(trial.MaxShare)).Draw(t, "less"))
		more := trial.Share(rapid.Uint32Range(uint32(less), uint32(trial.MaxShare)).Draw(t, "more"))
		hash := rapid.Uint64().Draw(t, "hash")
		if of := of5(1, "a"); gets(of.Split(less), hash) && !gets(of.Split(more), hash) {
			t.Errorf("a client has the candidate at %s and loses it at %s", less, more)
		}
	})
}

func TestAShareOfTheClientsGetsTheCandidate(t *testing.T) {
	const clients = 40_000
	for _, share := range []trial.Share{0, 100, 500, 2500, 5000} {
		got, compared := 0, 0
		for i := range clients {
			hash := trial.HashAddress(netip.AddrFrom4([4]byte{10, byte(i >> 16), byte(i >> 8), byte(i)}))
			if split := of5(1, "a").Split(share); split.Bucket(hash) >= 0 {
				compared++
				if gets(split, hash) {
					got++
				}
			}
		}
		want := share.Percent() / 100 * clients
		if diff := float64(got) - want; diff*diff > 16*want+1 { // four standard deviations
			t.Errorf("at %s %d of %d clients get the candidate", share, got, clients)
		}
		if most := min(4*want, clients); float64(compared) > most+4*200 || float64(compared) < most-4*200 {
			t.Errorf("at %s %d clients are compared, want %.0f", share, compared, most)
		}
	}
}

func TestAnIPv6ClientIsKnownByItsNetwork(t *testing.T) {
	hash := func(text string) uint64 { return trial.HashAddress(netip.MustParseAddr(text)) }
	if hash("2001:db8::1") != hash("2001:db8::2") || hash("2001:db8::1") == hash("2001:db8:0:1::1") {
		t.Error("a /64 network is not one client")
	}
	if hash("192.0.2.1") != hash("::ffff:192.0.2.1") || hash("192.0.2.1") == hash("192.0.2.2") {
		t.Error("an IPv4 address is not one client")
	}
}

func TestASecretBelongsToOneTrial(t *testing.T) {
	a, b := of5(1, "a"), of5(1, "b")
	if a.PreviewSecret() == b.PreviewSecret() || len(a.PreviewSecret()) < 32 || strings.Contains(a.Ref(), a.Seed) {
		t.Errorf("%s has %q, %s %q", a.Ref(), a.PreviewSecret(), b.Ref(), b.PreviewSecret())
	}
}

func TestAReportIsReadAsWritten(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r := trial.Report{Trial: rapid.Uint64().Draw(t, "trial"), Node: rapid.Uint64().Draw(t, "node"), Share: trial.Share(rapid.Uint32Range(0, 5000).Draw(t, "share"))}
		for i := range r.Buckets {
			requests := rapid.Uint64Range(0, 1<<30).Draw(t, "requests")
			r.Buckets[i] = trial.Bucket{Requests: requests, Failed: requests / 3, Refused: requests / 5, Latency: 200 * requests}
		}
		for range rapid.IntRange(0, 20).Draw(t, "examples") {
			r.Examples = append(r.Examples, trial.Example{Outcome: trial.Failed, Route: rapid.String().Draw(t, "route"), Error: "reset", RequestID: "0190a5f0", Count: 7})
		}
		encoded := r.Encode()
		got, err := trial.DecodeReport(encoded)
		if err != nil || len(encoded) > trial.MaxReport || got.Trial != r.Trial || got.Node != r.Node || got.Share != r.Share {
			t.Fatalf("%d bytes, %v: got %+v", len(encoded), err, got)
		}
		for i, b := range got.Buckets {
			of := r.Buckets[i]
			if (of.Requests > 1000 && b.Requests == 0) || (b.Requests > 0 && b.Latency/b.Requests < 190) {
				t.Fatalf("bucket %d is %+v, want about %+v", i, b, of)
			}
		}
	})
}

func FuzzDecodeReport(f *testing.F) {
	r := trial.Report{Share: 500}
	r.Examples = []trial.Example{{Outcome: trial.Slow, RequestID: "id"}}
	f.Add(r.Encode())
	f.Add([]byte{})
	f.Fuzz(func(t *testing.T, data []byte) {
		r, err := trial.DecodeReport(data)
		if err != nil {
			return
		}
		if _, err := trial.DecodeReport(r.Encode()); err != nil {
			t.Errorf("%x is read, and written so that it is not: %v", data, err)
		}
	})
}

func TestCountersKeepExamplesOfWhatIsWorse(t *testing.T) {
	var c trial.Counter
	for i, latency := range []time.Duration{time.Millisecond, time.Second, 2 * time.Millisecond} {
		c.Add(&trial.Request{Bucket: 1, Latency: latency, Route: "r", RequestID: []byte{'a' + byte(i)}})
	}
	c.Add(&trial.Request{Bucket: 2, Outcome: trial.Failed, Error: "reset", Route: "r", RequestID: []byte("d")})
	c.Add(&trial.Request{Bucket: 2, Outcome: trial.Failed, Error: "reset", Route: "r", RequestID: []byte("e")})
	c.Add(&trial.Request{Bucket: 70, Outcome: trial.Failed, Error: "other", Route: "r", RequestID: []byte("f")}) // with the old table
	got := c.Counts()
	want := []trial.Example{{Outcome: trial.Failed, Route: "r", Error: "reset", RequestID: "e", Count: 2}, {Outcome: trial.Slow, Route: "r", RequestID: "b", Count: 2}}
	if !reflect.DeepEqual(got.Examples, want) {
		t.Errorf("got %+v, want %+v", got.Examples, want)
	}
	if f := got.Candidate(); f.Requests != 5 || f.Failed != 2 || got.Current().Failed != 1 {
		t.Errorf("got %+v and %+v", f, got.Current())
	}
}

func TestTheTypicalTimeIsAGeometricMean(t *testing.T) {
	var c trial.Counter
	for range 100 {
		c.Add(&trial.Request{Bucket: 0, Latency: 10 * time.Millisecond})
		c.Add(&trial.Request{Bucket: 0, Latency: 40 * time.Millisecond})
	}
	counts := c.Counts()
	if got := counts.Candidate().Typical; got < 18*time.Millisecond || got > 22*time.Millisecond {
		t.Errorf("got %v, want about 20ms", got)
	}
}
