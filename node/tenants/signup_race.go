package tenants

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/state/confirm"
)

// Two nodes can accept a sign-up for the same name at the same moment. A sign-up that waits learns of the other creation
// from the nodes that confirm it, and withdraws itself. If both sign-ups wait for all nodes, at least one withdraws.

// SignUpService is like ConfirmService, but its request begins with a line that has the name of a new tenant. The
// response has the creations of that name which the node knows.
const SignUpService = "tenant-sign-up"

// withdrawalTimeout bounds the wait for a withdrawal, which follows the wait that the caller has allowed for. The wait
// only lets a repeated sign-up succeed at any node.
const withdrawalTimeout = 3 * time.Second

func (s *Store) serveSignUp(request []byte) (creations []byte, err error) {
	name, entries, _ := bytes.Cut(request, []byte("\n"))
	if _, err := s.ServeConfirm(entries); err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if a := s.index.find(string(name)); a != nil && len(a.ids) > 1 {
		for _, id := range a.ids {
			creations = s.Values().AppendEntry(creations, tenantEntry(kindCreation, a.name, id))
		}
	}
	return creations, nil
}

// meshForSignUp returns a mesh whose confirmations also bring this node the other creations of a name.
func (s *Store) meshForSignUp(name string) confirm.Mesh {
	mesh := s.mesh
	mesh.Call = func(ctx context.Context, node, service string, entries []byte) ([]byte, error) {
		creations, err := s.mesh.Call(ctx, node, SignUpService, append([]byte(name+"\n"), entries...))
		if errors.Is(err, confirm.ErrUnsupported) {
			return s.mesh.Call(ctx, node, service, entries)
		}
		if err != nil || len(creations) == 0 {
			return nil, err
		}
		return nil, s.Merge(creations)
	}
	return mesh
}

// otherCreations returns the IDs that the tenant of a sign-up's key has from other calls.
func (x *index) otherCreations(key storedKey) []uint64 {
	a := x.find(key.tenant)
	if a == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(a.ids), func(id uint64) bool { return id == key.id })
}

// withdrawIfContested returns nil if this node knows no other creation of a new tenant. Otherwise it takes back the
// sign-up that has made key, and returns the error for its caller.
func (s *Store) withdrawIfContested(ctx context.Context, key storedKey, o api.TenantOptions) error {
	s.mu.Lock()
	isContested := len(s.index.otherCreations(key)) > 0
	s.mu.Unlock()
	if !isContested {
		return nil
	}
	o.Timeout = min(cmp.Or(o.Timeout, withdrawalTimeout), withdrawalTimeout)
	withdraw := func(d *draft) error {
		d.withdraw(key)
		return nil
	}
	if _, _, err := s.commit(ctx, change{tenant: key.tenant, TenantOptions: o, fill: withdraw}); err != nil {
		return err
	}
	return api.NewProblem(http.StatusConflict,
		"nothing was changed, because another call has created tenant %s at the same time: "+
			"repeat the call to find out whether the name is still taken", key.tenant)
}

// withdraw deletes the creation and the first key of a sign-up.
func (d *draft) withdraw(first storedKey) {
	for _, kind := range tenantKinds {
		entry := tenantEntry(kind, first.tenant, first.id)
		if _, exists := d.values.Get(entry); exists {
			d.writes[entry] = nil
		}
	}
	d.deleteTotals(d.totalsOf(first.tenant, []uint64{first.id}))
	others := d.otherCreations(first)
	for _, k := range d.keysOf(d.find(first.tenant)) {
		switch {
		case k.id != first.id:
		case k.sum == first.sum || len(others) == 0:
			d.deleteKey(k.sum)
		default: // the caller of the other creation has added this key meanwhile
			k.id = others[0]
			d.writeKey(k.sum, &k.record)
		}
	}
}
