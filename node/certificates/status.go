package certificates

import (
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/certificates/issuance"
)

const maxLacking = 50 // names that a status lists

const needsDNS = "wildcard certificates need the DNS-01 challenge: set --acme-dns"

// Status sums up the certificates of the names that this node serves, except for those from
// files.
func (a *Automatic) Status() *api.Certificates {
	view := a.lastView()
	own := a.store.Scopes()[a.self]
	sum := &api.Certificates{Local: a.mesh.Push == nil, OnDemand: a.demandStatus()}
	if why := a.unreachable.Load(); why != nil {
		sum.Unreachable = *why
	}
	var waiting []api.Certificate // without a problem
	for _, s := range a.store.Status(a.now(), view, a.wanted()) {
		if own.HasFile(s.Name) {
			continue
		}
		if isWildcard(s.Name) && view.Nodes != nil && s.Node == "" {
			s.Problem = needsDNS
		}
		switch {
		case s.Until.IsZero():
			sum.Missing++
		case s.Problem != "":
			sum.Failing++
			fallthrough
		default:
			sum.Valid++
			sum.Until = first(sum.Until, s.Until)
		}
		if s.Problem != "" && len(sum.Lacking) < maxLacking {
			sum.Lacking = append(sum.Lacking, apiCertificate(s))
		} else if s.Problem == "" && s.Until.IsZero() && len(waiting) < maxLacking {
			waiting = append(waiting, apiCertificate(s))
		}
	}
	sum.Lacking = append(sum.Lacking, waiting[:min(len(waiting), maxLacking-len(sum.Lacking))]...)
	return sum
}

// Lives returns the lives of the certificates by the names that this node serves, expired ones too,
// except for names with one from a file.
func (a *Automatic) Lives() map[string]issuance.Life {
	own := a.store.Scopes()[a.self]
	all := a.store.Certificates()
	lives := map[string]issuance.Life{}
	for _, name := range a.wanted() {
		if c, ok := all[name]; ok && !own.HasFile(name) {
			lives[name] = c
		}
	}
	return lives
}

func apiCertificate(s issuance.Status) api.Certificate {
	return api.Certificate{
		Name:    s.Name,
		Until:   s.Until,
		Renew:   s.Renew,
		Node:    s.Node,
		Problem: s.Problem,
		Retry:   s.Retry,
	}
}

// first returns the earlier of two times; zero does not count.
func first(a, b time.Time) time.Time {
	if a.IsZero() || b.Before(a) {
		return b
	}
	return a
}
