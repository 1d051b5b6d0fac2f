package routes

import (
	"slices"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/doctor"
	"github.com/meshgw/meshgw/routetable"
)

// Findings reports the upstreams whose certificates are not verified.
func (r *Routes) Findings() []api.Finding { return UnverifiedFindings(Unverified(r.Table())) }

// Unverified returns the first upstreams of a table whose endpoints may show any certificate.
func Unverified(t *routetable.Table) (upstreams []string) {
	hasTLS := func(a routetable.Address) bool { return a.TLS }
	for _, u := range t.CompiledUpstreams() {
		if u.TLS.InsecureSkipVerify && slices.ContainsFunc(u.Endpoints, hasTLS) && len(upstreams) < doctor.MaxPerCode {
			upstreams = append(upstreams, u.Name)
		}
	}
	return upstreams
}

// UnverifiedFindings describes the result of Unverified for the doctor.
func UnverifiedFindings(upstreams []string) (all []api.Finding) {
	for _, name := range upstreams {
		all = append(all, api.Finding{
			Code: "upstream_unverified",
			What: "upstream " + name + " accepts every certificate (insecure_skip_verify): " +
				"an attacker on the network can read and change the requests",
			Next: "meshgw routes get # set tls.ca to the CA that verifies the endpoints",
		})
	}
	return all
}
