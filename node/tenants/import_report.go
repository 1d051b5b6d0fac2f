package tenants

import (
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/routetable"
)

// report counts an effect of the import. key and detail may be empty.
func (im *importer) report(kind, tenant, key, detail string) {
	i := slices.IndexFunc(im.result.Effects, func(e api.TenantImportEffect) bool { return e.Kind == kind })
	if i < 0 {
		i = len(im.result.Effects)
		im.result.Effects = append(im.result.Effects, api.TenantImportEffect{Kind: kind})
	}
	effect := &im.result.Effects[i]
	effect.Count++
	if len(effect.First) < api.MaxImportExamples {
		effect.First = append(effect.First, api.TenantImportExample{Tenant: tenant, Key: key, Detail: detail})
	}
}

func fromTo(before, after string) string { return "from " + before + " to " + after }

// place is a tenant, a key or a revocation in a batch.
type place struct {
	path   string // such as tenants[2].keys[0]
	prefix string // goes before the name of a field in a message
}

func placeOfRevocation(i int) place {
	path := fmt.Sprintf("revoked[%d]", i)
	return place{path, path + "."}
}

func placeOfTenant(i int, name string) place {
	path := fmt.Sprintf("tenants[%d]", i)
	if !routetable.IsName(name) {
		return place{path, path + "."}
	}
	return place{path, "tenant " + name + ": "}
}

func (p place) ofKey(i int) place {
	key := fmt.Sprintf("keys[%d]", i)
	return place{p.path + "." + key, p.prefix + key + "."}
}

// reject records an error. The import goes on to find more errors, but writes nothing. The first error decides the
// status and the detail of the response.
func (im *importer) reject(at place, err error) {
	if im.problem == nil {
		status := http.StatusUnprocessableEntity
		if p, ok := errors.AsType[*api.Problem](err); ok {
			status = p.Status
		}
		im.problem = api.NewProblem(status, "%s%v", at.prefix, err)
	}
	if len(im.problem.Errors) < api.MaxTenantBatch {
		im.problem.Errors = append(im.problem.Errors, api.Mistake{Field: at.path, Detail: err.Error()})
	}
}
