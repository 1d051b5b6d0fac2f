package certificates

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/mholt/acmez/v3/acme"
)

// meshDNS is the value of --acme-dns with which the mesh's own name servers answer the challenges.
const meshDNS = "mesh"

// meshRecords implements txtRecords with the mesh's name servers. They serve all values under one name, to which the
// operator's CNAME records lead.
type meshRecords struct{ mesh *Mesh }

// newMeshSolver returns a solver that uses mesh, whose fields may be set later.
func newMeshSolver(mesh *Mesh, wait time.Duration) *dnsSolver {
	return &dnsSolver{records: meshRecords{mesh}, wait: wait, added: map[string]txtRecord{}}
}

func (meshRecords) locate(_ context.Context, name string) (string, error) { return name, nil }

func (m meshRecords) add(ctx context.Context, r txtRecord) error { return m.mesh.AddTXT(ctx, r.value) }

func (m meshRecords) remove(ctx context.Context, r txtRecord) error {
	m.mesh.RemoveTXT(ctx, r.value)
	return nil
}

// explainMeshDNS names the records that are needed if the CA has not found the value of a challenge. For other errors
// it returns the empty string.
func explainMeshDNS(err error, name, zone string) string {
	problem, ok := errors.AsType[acme.Problem](err)
	_, validated := problem.Resource.(acme.Authorization)
	isAboutRecord := problem.Type == acme.ProblemTypeDNS || problem.Type == acme.ProblemTypeUnauthorized
	if !ok || !validated || !isAboutRecord {
		return ""
	}
	needs := "the zone " + zone + " must be delegated to the mesh"
	if host := strings.TrimPrefix(name, "*."); host != zone && !strings.HasSuffix(host, "."+zone) {
		needs = fmt.Sprintf("_acme-challenge.%s must be a CNAME for _acme-challenge.%s, and %s", host, zone, needs)
	} else if host != zone {
		needs += ", and has no names other than its own and those of the regions"
	}
	const format = "the CA does not find the challenge for %s in DNS: %s (%s)"
	return oneLine(fmt.Sprintf(format, name, needs, problem.Detail))
}
