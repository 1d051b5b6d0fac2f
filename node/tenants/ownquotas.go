package tenants

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/state/protofields"
	"github.com/meshgw/meshgw/node/tenants/terms"
	"github.com/meshgw/meshgw/routetable"
)

// maxOwnQuotas is for how many limits a tenant can have its own amounts. They fit into maxContent with the longest names.
const maxOwnQuotas = 6

func quotaFields(q *routetable.OwnQuota) protofields.Message {
	return protofields.Message{1: &q.Limit, 2: &q.Quota, 3: &q.Overage, 4: &q.HasOverage}
}

// encodeQuotas returns a message that repeats field 1.
func encodeQuotas(quotas []routetable.OwnQuota) (data []byte) {
	for i := range quotas {
		data = protowire.AppendTag(data, 1, protowire.BytesType)
		data = protowire.AppendBytes(data, quotaFields(&quotas[i]).Append(nil, routetable.MaxName))
	}
	return data
}

// decodeQuotas leaves out what it cannot read.
func decodeQuotas(data []byte) (quotas []routetable.OwnQuota) {
	for f, err := range protofields.All(data) {
		var q routetable.OwnQuota
		if err == nil && f.Num == 1 && quotaFields(&q).Read(f.Bytes, routetable.MaxName) == nil {
			quotas = append(quotas, q)
		}
	}
	return quotas
}

// describeQuotas returns nil if there are no quotas.
func describeQuotas(quotas []routetable.OwnQuota) map[string]api.OwnQuota {
	if len(quotas) == 0 {
		return nil
	}
	described := make(map[string]api.OwnQuota, len(quotas))
	for _, q := range quotas {
		var own api.OwnQuota
		if q.Quota != 0 {
			own.Quota = &q.Quota
		}
		if q.HasOverage {
			own.Overage = &q.Overage
		}
		described[q.Limit] = own
	}
	return described
}

// withQuotas returns a copy of stored with the changes of api.TenantRequest.Quotas.
func withQuotas(stored []routetable.OwnQuota, changes map[string]api.OwnQuota) []routetable.OwnQuota {
	byLimit := map[string]routetable.OwnQuota{}
	for _, q := range stored {
		byLimit[q.Limit] = q
	}
	for limit, change := range changes {
		q := byLimit[limit]
		q.Limit = limit
		if change.Quota != nil {
			q.Quota = *change.Quota
		}
		if change.Overage != nil {
			q.Overage = *change.Overage
			q.HasOverage = true
		}
		byLimit[limit] = q
		if change == (api.OwnQuota{}) {
			delete(byLimit, limit)
		}
	}
	return slices.SortedFunc(maps.Values(byLimit), func(a, b routetable.OwnQuota) int {
		return strings.Compare(a.Limit, b.Limit)
	})
}

// setQuotas applies the changes of api.TenantRequest.Quotas to a tenant.
func (d *draft) setQuotas(name string, ids []uint64, changes map[string]api.OwnQuota) error {
	if len(changes) == 0 {
		return nil
	}
	var stored []routetable.OwnQuota
	if a := d.find(name); a != nil {
		stored = a.tenant.OwnQuotas
	}
	quotas, err := mergeQuotas(stored, changes)
	if err != nil {
		return invalid("quotas", err)
	}
	d.putTerm(name, ids, terms.Quotas, string(encodeQuotas(quotas)))
	return nil
}

// mergeQuotas is like withQuotas, but checks the changes and the result.
func mergeQuotas(stored []routetable.OwnQuota, changes map[string]api.OwnQuota) ([]routetable.OwnQuota, error) {
	if err := api.CheckOwnQuotas(changes); err != nil {
		return nil, err
	}
	quotas := withQuotas(stored, changes)
	if len(quotas) > maxOwnQuotas {
		return nil, fmt.Errorf("a tenant can have its own amounts for at most %d limits", maxOwnQuotas)
	}
	if slices.ContainsFunc(quotas, func(q routetable.OwnQuota) bool { return !routetable.IsName(q.Limit) }) {
		return nil, fmt.Errorf("the name of a limit: %w", errName)
	}
	return quotas, nil
}

// hasBilledLimit reports whether a table in service has a limit with this name whose use is on statements.
func (d *draft) hasBilledLimit(name string) bool {
	isWanted := func(l *routetable.CompiledLimit) bool { return l.Name == name && l.HasStatements() }
	hasLimit := func(t *routetable.Table) bool { return slices.ContainsFunc(t.Limits(), isWanted) }
	return slices.ContainsFunc(d.tables, hasLimit)
}

// countOwnQuotas follows the arrival (+1) or the departure (-1) of a version of an account, if it has credits or own
// quotas, or a pending change gives it own quotas.
func (x *index) countOwnQuotas(a *account, change int) {
	hasQuotas := len(a.tenant.OwnQuotas)+len(a.tenant.Credits) > 0
	for later := a.later; later != nil; later = later.next {
		hasQuotas = hasQuotas || len(later.tenant.OwnQuotas) > 0
	}
	if !hasQuotas {
		return
	}
	x.quotaEdits++
	if change > 0 {
		x.withQuotas[a.name] = a
	} else {
		delete(x.withQuotas, a.name)
	}
}

// QuotaEdits returns a number that grows whenever the result of WithOwnQuotas changes.
func (s *Store) QuotaEdits() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.beginDueChanges()
	return s.index.quotaEdits
}

// WithOwnQuotas returns the tenants that have credits or quotas of their own, in any order. They have the pending terms
// that begin no later than at.
func (s *Store) WithOwnQuotas(at time.Time) []*routetable.CompiledTenant {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.beginDueChanges()
	all := make([]*routetable.CompiledTenant, 0, len(s.index.withQuotas))
	for _, a := range s.index.withQuotas {
		t := a.tenant
		for later := a.later; later != nil && later.begins <= at.UnixMilli(); later = later.next {
			t = later.tenant
		}
		if len(t.OwnQuotas)+len(t.Credits) > 0 {
			all = append(all, t.CompiledTenant)
		}
	}
	return all
}

// Identities returns each tenant once for each of its IDs, in any order. Requests have used the other IDs of a tenant
// until the nodes that created it have heard of each other.
func (s *Store) Identities() []*routetable.CompiledTenant {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.beginDueChanges()
	all := make([]*routetable.CompiledTenant, 0, s.index.tenants)
	for _, a := range s.index.accounts {
		if a.tenant == nil {
			continue
		}
		all = append(all, a.tenant.CompiledTenant)
		for _, id := range a.ids[1:] {
			alone := []uint64{id}
			all = append(all, s.index.settingsOf(a.name, alone).tenant(a.name, alone).CompiledTenant)
		}
	}
	return all
}
