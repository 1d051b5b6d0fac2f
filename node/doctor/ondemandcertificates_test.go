package doctor_test

import (
	"testing"

	"github.com/meshgw/meshgw/api"
)

func TestOnlyWhatAffectsAllCustomersIsAFinding(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		names           api.OnDemandCertificates
		findings, notes int
	}{
		"all valid":                {api.OnDemandCertificates{Valid: 100, Refused: 3}, 0, 0},
		"the only name fails":      {api.OnDemandCertificates{Failed: 1}, 0, 1},
		"some names fail":          {api.OnDemandCertificates{Valid: 100, Failed: 30}, 0, 1},
		"new names wait":           {api.OnDemandCertificates{Valid: 150, Waiting: 9, Throttled: true}, 0, 1},
		"most names fail":          {api.OnDemandCertificates{Valid: 5, Failed: 30}, 1, 0},
		"renewals are stalled":     {api.OnDemandCertificates{Valid: 100, Refused: 10, Stalled: 10}, 1, 0},
		"most names are refused":   {api.OnDemandCertificates{Valid: 5, Refused: 30}, 1, 0},
		"the only name is refused": {api.OnDemandCertificates{Refused: 1}, 0, 1},
		"the account is refused":   {api.OnDemandCertificates{Valid: 5, Failed: 1, AccountProblem: "deactivated"}, 1, 1},
		"no answer from the URL":   {api.OnDemandCertificates{Valid: 5, Problem: "timeout"}, 1, 0},
	} {
		survey := well()
		for i := range survey.Answers {
			survey.Answers[i].OnDemandNames = &tt.names
		}
		for _, check := range diagnose(survey).Checks {
			if check.Name == api.CheckCertificates && (len(check.Findings) != tt.findings || len(check.Notes) != tt.notes) {
				t.Errorf("%s: got %+v, want %d findings and %d notes", name, check, tt.findings, tt.notes)
			}
		}
	}
}
