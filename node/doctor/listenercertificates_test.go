package doctor_test

import (
	"slices"
	"testing"
)

func TestACertificateIsComparedAmongTheNodesThatOpenItsListener(t *testing.T) {
	type listeners = map[string][]string
	const differs = "the HTTPS certificate for api.example.com differs between nodes: "
	for _, test := range []struct {
		name  string
		nodes [3]listeners // eu-1, eu-2 and us-1
		want  []string
	}{
		{"each region has its own listener", [3]listeners{{"eu": {"a"}}, {"eu": {"a"}}, {"us": {"b"}}}, nil},
		{"two listeners of a node differ", [3]listeners{{"in": {"a"}, "out": {"b"}}, {"in": {"a"}, "out": {"b"}}}, nil},
		{"a listener has two certificates", [3]listeners{{"eu": {"a", "b"}}, {"eu": {"b", "a"}}}, nil},
		{
			"the nodes of a region differ",
			[3]listeners{{"eu": {"a"}}, {"eu": {"b"}}, {"us": {"c"}}},
			[]string{differs + "eu-1 vs. eu-2"},
		},
		{
			"two listeners of all regions have the same outdated file",
			[3]listeners{{"in": {"a"}, "out": {"a"}}, {"in": {"a"}, "out": {"a"}}, {"in": {"b"}, "out": {"b"}}},
			[]string{differs + "eu-1, eu-2 vs. us-1"},
		},
		{
			"the settings differ",
			[3]listeners{{"": {"a"}, "eu": {"a"}}, {"": {"a"}, "eu": {"a"}}, {"": {"b"}}},
			[]string{differs + "eu-1, eu-2 vs. us-1"},
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			r := well()
			for i, byListener := range test.nodes {
				facts := &r.Answers[i].Facts
				https := facts.Certificates[0]
				facts.Certificates = facts.Certificates[1:]
				facts.ListenerCertificates = byListener
				for _, fingerprints := range byListener {
					for _, fingerprint := range fingerprints {
						https.Fingerprint = fingerprint
						facts.Certificates = append(facts.Certificates, https)
					}
				}
			}
			var got []string
			for _, check := range diagnose(r).Checks {
				for _, finding := range check.Findings {
					got = append(got, finding.What)
				}
			}
			if !slices.Equal(got, test.want) {
				t.Errorf("got %q, want %q", got, test.want)
			}
		})
	}
}
