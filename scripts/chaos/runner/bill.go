//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/billing"
)

// usageAge is how old the usage in a backup may be. Nodes share it every ten seconds, and it takes time to arrive.
const usageAge = 12 * time.Second

// billingDay returns the billing day of a scenario's tenants. It is two weeks away, so that no quota starts again
// during a run, even at the end of a month.
func billingDay(began time.Time) int { return began.UTC().AddDate(0, 0, 14).Day() }

// backupTimes says when a backup was saved.
type backupTimes struct {
	began time.Time
	ended time.Time
}

// bounds returns how many of a tenant's requests the backup must have counted, and how many it can have counted.
func (b backupTimes) bounds(all []admission) (least, most int) {
	for _, a := range all {
		if b.began.Sub(a.answered) > usageAge {
			least++
		}
		if a.sent.Before(b.ended) {
			most++
		}
	}
	return least, most
}

func (w *scenarioRun) backup(words []string) error {
	began := time.Now()
	err := w.run([]string{"backup.md", words[0], "meshgw", "backup", "save", words[1]})
	w.lastBackup = backupTimes{began: began, ended: time.Now()}
	return err
}

// billedIs compares each node's list of usage with the requests that the ledger has until the last backup. It checks
// the sum of the amounts by which the tenants are outside their bounds.
func (w *scenarioRun) billedIs(words []string) error {
	if w.lastBackup.began.IsZero() {
		return errors.New("no backup has been saved")
	}
	tenants, err := w.findTenants(words[0])
	if err != nil {
		return err
	}
	return w.each(words[4:], func(m *machine) error {
		used, err := w.listUsage(m, words[1])
		if err != nil {
			return err
		}
		var admitted, listed, missing, extra int
		for _, tenant := range tenants {
			least, most := w.lastBackup.bounds(w.ledger.of(tenant))
			admitted += most
			listed += used[tenant]
			missing += max(0, least-used[tenant])
			extra += max(0, used[tenant]-most)
		}
		w.measured("%s lists %d of %d requests", m.name, listed, admitted)
		w.measured("it lacks %d that are older than %v, and adds %d", missing, usageAge, extra)
		return compare(float64(missing+extra), words[2], words[3])
	})
}

// listUsage returns what each tenant has used of a monthly limit, from all pages of a node's list.
func (w *scenarioRun) listUsage(m *machine, limit string) (map[string]int, error) {
	if m.admin == nil {
		return nil, fmt.Errorf("the admin port of %s is not open", m.name)
	}
	ctx, cancel := context.WithTimeout(w.ctx, time.Minute)
	defer cancel()
	period := billing.PeriodAt(w.began, billingDay(w.began))
	query := api.TenantUsageQuery{Month: period.Month.String()}
	used := map[string]int{}
	for {
		page, err := m.admin.AllTenantUsage(ctx, query)
		if err != nil {
			return nil, err
		}
		if page.Incomplete {
			return nil, fmt.Errorf("the list of %s is incomplete: %q", m.name, page.Warnings)
		}
		for _, row := range page.Rows {
			if row.Name == limit {
				used[row.Tenant] += int(row.Used)
			}
		}
		if page.Next == "" {
			return used, nil
		}
		query.After = page.Next
	}
}
