package tenants

import (
	"cmp"
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/admincalls"
	"github.com/meshgw/meshgw/internal/state/datastate"
)

const (
	defaultHistoryMonths = 13     // as many as have statements
	maxSpansPerPage      = 10_000 // about 2 MB; the last tenant of a page may exceed it
)

func (s *Store) historyCalls() []admincalls.Call {
	from := admincalls.Text("from", "The beginning, as a date in UTC such as `2027-01-01`, or as a time. "+
		"The default is 13 months before `until`. The history covers the last 15 months.").CheckedBy(checkDate)
	until := admincalls.Text("until", "The end, which is not included, as a date in UTC or as a time. "+
		"The default is now. A later time shows what the pending changes will do.").CheckedBy(checkDate)
	return admincalls.Group("Stored tenants", []admincalls.Call{
		{
			Pattern: "GET /v1/tenants/{name}/history", ID: "getTenantHistory", Since: "0.11.0",
			Roles:    admincalls.Readers | admincalls.Tenants,
			Needs:    datastate.Damaged,
			About:    "Get when a stored tenant had which plan and own quotas, even if it has been removed.",
			Params:   []admincalls.Param{admincalls.Path("name", "The name of the tenant."), from, until},
			Query:    admincalls.Strict,
			Result:   api.TenantHistory{},
			Statuses: admincalls.Statuses{404: "No stored tenant has had this name."},
			Handle: func(r *admincalls.Request) (any, error) {
				return s.TenantHistory(r.PathValue("name"), api.TenantHistoryQuery{
					From:  r.Query.Text("from"),
					Until: r.Query.Text("until"),
				})
			},
		},
		{
			Pattern: "GET /v1/tenant-history", ID: "listTenantHistory", Since: "0.11.0",
			Roles: admincalls.Readers | admincalls.Tenants,
			Needs: datastate.Damaged,
			About: "List when all stored tenants had which plans and own quotas, one page at a time.",
			Params: []admincalls.Param{
				from,
				until,
				admincalls.Text("after", "The value of `next` in the previous page."),
				admincalls.Text("limit", "The most tenants on a page, up to 1000, which is the default.").
					CheckedBy(admincalls.CheckTenantPageSize),
			},
			Query:  admincalls.Strict,
			Result: api.TenantHistory{},
			Handle: func(r *admincalls.Request) (any, error) {
				return s.AllTenantHistory(api.TenantHistoryQuery{
					From:  r.Query.Text("from"),
					Until: r.Query.Text("until"),
					After: r.Query.Text("after"),
					Limit: r.Query.Int("limit"),
				})
			},
		},
	})
}

func checkDate(text string) error {
	if _, err := parseDate(text); err != nil {
		return errors.New("expected " + dateForms)
	}
	return nil
}

// TenantHistory returns the spans of all tenants that have had a name.
func (s *Store) TenantHistory(name string, q api.TenantHistoryQuery) (api.TenantHistory, error) {
	history, err := emptyHistory(q, s.cfg.Now())
	if err != nil {
		return history, err
	}
	tables := s.cfg.Tables()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.index.find(name) == nil && len(s.index.history.entries[name]) == 0 {
		return history, unknownTenant(name, tables)
	}
	history.Spans = s.index.appendSpans(history.Spans, name, history.From, history.Until)
	return history, nil
}

// AllTenantHistory returns one page of the spans of all tenants. A page may be empty although others follow.
func (s *Store) AllTenantHistory(q api.TenantHistoryQuery) (api.TenantHistory, error) {
	page, err := emptyHistory(q, s.cfg.Now())
	if err != nil {
		return page, err
	}
	limit := cmp.Or(q.Limit, api.MaxTenantBatch)
	s.mu.Lock()
	defer s.mu.Unlock()
	existing := firstAfter(s.index.sortedNames(), q.After, limit+1)
	recorded := firstAfter(s.index.history.sortedNames(), q.After, limit+1)
	names := slices.Concat(existing, recorded)
	slices.Sort(names)
	names = slices.Compact(names)
	for i, name := range names {
		if i == limit || len(page.Spans) >= maxSpansPerPage {
			page.Next = names[i-1]
			break
		}
		page.Spans = s.index.appendSpans(page.Spans, name, page.From, page.Until)
	}
	return page, nil
}

// firstAfter returns up to count of the sorted names that come after a name.
func firstAfter(sorted []string, name string, count int) []string {
	i, found := slices.BinarySearch(sorted, name)
	if found {
		i++
	}
	return sorted[i:min(i+count, len(sorted))]
}

// emptyHistory returns a history without spans for the times of a query, as far as the mesh keeps them.
func emptyHistory(q api.TenantHistoryQuery, now time.Time) (h api.TenantHistory, err error) {
	h = api.TenantHistory{Until: now.UTC().Truncate(time.Millisecond), Spans: []api.TenantSpan{}}
	if q.Until != "" {
		if h.Until, err = parseDate(q.Until); err != nil {
			return h, api.NewProblem(http.StatusBadRequest, "?until: expected %s", dateForms)
		}
	}
	h.From = h.Until.AddDate(0, -defaultHistoryMonths, 0)
	if q.From != "" {
		if h.From, err = parseDate(q.From); err != nil {
			return h, api.NewProblem(http.StatusBadRequest, "?from: expected %s", dateForms)
		}
	}
	if h.From.After(h.Until) {
		return h, api.NewProblem(http.StatusBadRequest, "?from: the time is after until, which is %s",
			h.Until.Format(time.RFC3339))
	}
	h.From = timeOfMilliseconds(max(h.From.UnixMilli(), historyBegins(now).UnixMilli()))
	h.Until = timeOfMilliseconds(max(h.Until.UnixMilli(), h.From.UnixMilli()))
	return h, nil
}
