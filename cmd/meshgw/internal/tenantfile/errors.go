package tenantfile

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/routetable"
)

// place says where a tenant, a key or a revocation is in a file.
type place struct {
	order  int    // sorts the places of one file
	where  string // such as "row 7" or "tenants[5]"
	tenant string
	within string // the path from where to a key, such as "keys[0]."
}

// Error is a mistake in one record.
type Error struct {
	place place
	text  string
}

func (e Error) String() string {
	var parts []string
	if e.place.where != "" {
		parts = append(parts, e.place.where)
	}
	if routetable.IsName(e.place.tenant) {
		parts = append(parts, "tenant "+e.place.tenant)
	} else if e.place.tenant != "" {
		parts = append(parts, fmt.Sprintf("tenant %.200q", e.place.tenant))
	}
	return strings.Join(append(parts, e.place.within+e.text), ": ")
}

// Errors are the mistakes in the records of a file.
type Errors []Error

// maxShown is the number of errors that a message lists.
const maxShown = 20

// Error lists the first errors in the order of the file, each on its own line.
func (all Errors) Error() string {
	if len(all) == 1 {
		return all[0].String()
	}
	sorted := slices.SortedStableFunc(slices.Values(all), func(a, b Error) int {
		return cmp.Compare(a.place.order, b.place.order)
	})
	lines := []string{fmt.Sprintf("found %d errors:", len(all))}
	for _, e := range sorted[:min(len(all), maxShown)] {
		lines = append(lines, e.String())
	}
	if len(all) > maxShown {
		lines = append(lines, fmt.Sprintf("and %d more", len(all)-maxShown))
	}
	return strings.Join(lines, "\n")
}

func (f *File) reject(at place, text string) { f.errors = append(f.errors, Error{at, text}) }

// check records the error of a field, unless err is nil.
func (f *File) check(at place, field string, err error) {
	if err != nil {
		f.reject(at, field+": "+err.Error())
	}
}
