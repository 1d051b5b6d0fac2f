// Package billing divides time into the periods of monthly quotas, which begin on a tenant's billing day.
//
// Read period.go first. limiter.go applies a billing day to the keys and decisions of a limiter, and counts.go describes
// what the limiter has counted in a month.
package billing

import (
	"errors"
	"time"
)

// The range of billing days. FirstDay is the default, whose periods are the calendar months.
const (
	FirstDay = 1
	LastDay  = 31
)

// CheckDay returns an error unless day is a billing day.
func CheckDay(day int) error {
	if day < FirstDay || day > LastDay {
		return errors.New("expected a day of the month from 1 to 31")
	}
	return nil
}

// Month is a calendar month in UTC, counted from January of the year 0.
type Month int

const monthLayout = "2006-01"

// MonthAt returns the calendar month of t.
func MonthAt(t time.Time) Month {
	year, month, _ := t.UTC().Date()
	return Month(12*year + int(month-time.January))
}

// ParseMonth reads a month in the form that Month.String returns.
func ParseMonth(text string) (Month, error) {
	t, err := time.Parse(monthLayout, text)
	if err != nil {
		return 0, errors.New("expected a year and a month, such as 2027-01")
	}
	return MonthAt(t), nil
}

// String returns the month in the form 2027-01.
func (m Month) String() string { return m.Start().Format(monthLayout) }

// Start returns the first instant of the month.
func (m Month) Start() time.Time {
	return time.Date(0, time.January+time.Month(m), 1, 0, 0, 0, 0, time.UTC)
}

// midnight returns the start of a day, or of the last day if the month is shorter.
func (m Month) midnight(day int) time.Time {
	lastDay := (m + 1).Start().AddDate(0, 0, -1).Day()
	return m.Start().AddDate(0, 0, min(day, lastDay)-1)
}

// A Period is the time for which a tenant gets one monthly quota.
//
// It is named and keyed by the month of its last day. The home of a key deletes it after that month, and therefore
// need not know the billing day. The key does not include the day either, so a change of the day can only select the key
// of the current month or of the next month.
type Period struct {
	Month      Month
	Start, End time.Time // End is the Start of the next period.
}

// Period returns the period whose last day is in m.
func (m Month) Period(day int) Period {
	if day <= FirstDay {
		return Period{Month: m, Start: m.Start(), End: (m + 1).Start()}
	}
	return Period{Month: m, Start: (m - 1).midnight(day), End: m.midnight(day)}
}

// PeriodAt returns the period that contains t.
func PeriodAt(t time.Time, day int) Period {
	period := MonthAt(t).Period(day)
	if t.Before(period.End) {
		return period
	}
	return (period.Month + 1).Period(day)
}
