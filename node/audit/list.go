package audit

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/meshgw/meshgw/api"
)

const defaultPageSize = 100

// List returns a page of the records of the whole mesh.
func (l *Log) List(ctx context.Context, q api.AuditQuery) api.AuditPage {
	var first string
	if q.Since > 0 {
		first = newID(l.cfg.Now().Add(-q.Since), 0)
	}
	page := api.AuditPage{Records: []api.AuditRecord{}}
	page.Unanswered = append([]api.Unanswered{}, l.cfg.CatchUp(ctx)...)
	page.Incomplete = len(page.Unanswered) > 0
	groups := l.replica.copyIndex()
	page.Begins, page.BeginsByRole = beginnings(groups, l.cfg.Now().UTC())
	for group, ids := range groups {
		from, _ := slices.BinarySearch(ids, first)
		groups[group] = ids[from:]
		if q.After != "" {
			to, _ := slices.BinarySearch(groups[group], q.After)
			groups[group] = groups[group][:to]
		}
	}
	for key := takeNewest(groups); key != ""; key = takeNewest(groups) {
		content, _ := l.replica.entries.Get(key)
		r, err := decode(key, content) // it fails only if the record has been dropped meanwhile
		if err != nil || !isBy(r, q.By) || !concerns(r, q.Object) {
			continue
		}
		if len(page.Records) == cmp.Or(q.Limit, defaultPageSize) {
			page.Next = page.Records[len(page.Records)-1].ID
			break
		}
		page.Records = append(page.Records, r)
	}
	return page
}

// copyIndex returns the IDs of each group, oldest first. New records do not have to wait while a list reads the copy.
func (r *Replica) copyIndex() map[string][]string {
	r.expire()
	r.mu.Lock()
	defer r.mu.Unlock()
	groups := maps.Clone(r.groups)
	for group, ids := range groups {
		groups[group] = slices.Clone(ids)
	}
	return groups
}

// beginnings returns the time of the oldest record, and that of each full group. No group is empty.
func beginnings(groups map[string][]string, now time.Time) (all time.Time, ofFull map[string]time.Time) {
	all = now
	ofFull = map[string]time.Time{}
	for group, ids := range groups {
		oldest := timeOf(ids[0])
		if oldest.Before(all) {
			all = oldest
		}
		if len(ids) == maxPerGroup {
			ofFull[group] = oldest
		}
	}
	return all, ofFull
}

// takeNewest removes the highest ID from the groups, and returns its key. It returns "" if no ID is left.
func takeNewest(groups map[string][]string) (key string) {
	var newest, itsGroup string
	for group, ids := range groups {
		if len(ids) > 0 && ids[len(ids)-1] > newest {
			newest = ids[len(ids)-1]
			itsGroup = group
		}
	}
	if newest == "" {
		return ""
	}
	groups[itsGroup] = groups[itsGroup][:len(groups[itsGroup])-1]
	return itsGroup + "/" + newest
}

// isBy reports whether by selects the caller of r. It can be the caller, the caller's rule, or NAME@ADDRESS as in the
// log and the history of routes.
func isBy(r api.AuditRecord, by string) bool {
	rule, _, _ := strings.Cut(r.Caller, ":")
	return by == "" || slices.Contains([]string{r.Caller, rule, r.Caller + "@" + r.Address}, by)
}

// concerns reports whether r may be about an object, or about any object of a kind.
func concerns(r api.AuditRecord, object string) bool {
	isNamed := slices.ContainsFunc(r.Objects, func(named string) bool {
		return named == object || kindOf(named) == object
	})
	return object == "" || isNamed || slices.Contains(r.MoreKinds, kindOf(object))
}
