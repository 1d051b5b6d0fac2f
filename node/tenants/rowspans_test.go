package tenants_test

import (
	"encoding/csv"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestRowsHaveTheDatesOfTheirPlans(t *testing.T) {
	t.Parallel()
	p, month := startBilling(t)
	key := p.signUp("acme", "free")
	p.expect("/counted", key, "200 ")
	p.expect("/counted", "in-file", "200 ")
	p.setClocks(month, 12)
	p.run("tenants", "tenant put acme --plan pro --wait all")
	p.setClocks(month, 14) // the row begins two days after its plan
	p.expect("/counted", key, "200 ")
	p.setClocks(month, 15)
	p.run("tenants", "tenant put acme --plan free --wait all")
	p.setClocks(month, 20)
	p.run("tenants", "tenant remove acme --wait all")
	p.setClocks(month, 25)
	p.expect("/counted", p.signUp("acme", "free"), "200 ")
	p.wantList(month,
		"acme calls@free=1", "acme calls@pro=1", "acme calls@free=1", "in-file calls@free=1", "in-file tenant/in-file@free=1")
	p.setClocks(month+1, 5)

	text := p.run("tenants", "tenant usage --all -o csv --month "+month.String())
	rows, err := csv.NewReader(strings.NewReader(text)).ReadAll()
	if err != nil {
		t.Fatal(err)
	}
	column := slices.Index(rows[0], "spans")
	var got []string
	for _, row := range rows[1:] {
		var days []string
		for span := range strings.FieldsSeq(row[column]) {
			from, until, _ := strings.Cut(span, "/")
			days = append(days, dayOfMonth(t, from)+"-"+dayOfMonth(t, until))
		}
		got = append(got, strings.Join(days, " "))
	}
	if want := []string{"10-12 15-20", "12-15", "25-1", "", ""}; !slices.Equal(got, want) {
		t.Errorf("the rows have spans on the days %q, want %q:\n%s", got, want, text)
	}
}

func dayOfMonth(t *testing.T, text string) string {
	t.Helper()
	at, err := time.Parse(time.RFC3339, text)
	if err != nil {
		t.Fatal(err)
	}
	return at.Format("2")
}
