package tenantfile

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode"
)

// The fields that a CSV column can have. Each is also the standard header of its column.
const (
	fieldTenant     = "tenant"
	fieldPlan       = "plan"
	fieldPriority   = "priority"
	fieldBillingDay = "billing_day"
	fieldCell       = "cell"
	fieldRegions    = "regions"
	fieldSuspended  = "suspended"
	fieldKey        = "key"
	fieldSHA256     = "sha256"
	fieldKeyName    = "key_name"
	fieldCreated    = "created"
	fieldExpires    = "expires"
	fieldScopes     = "scopes"
	fieldRevoked    = "revoked"
)

// synonyms has the other headers that are recognized for each field.
var synonyms = map[string][]string{
	fieldTenant: {
		"name", "tenant_name", "tenant_id", "customer", "customer_name", "customer_id", "account", "account_id",
		"consumer", "username", "user_id",
	},
	fieldPlan:       {"plan_name", "tier"},
	fieldPriority:   nil,
	fieldBillingDay: nil,
	fieldCell:       nil,
	fieldRegions:    nil,
	fieldSuspended:  {"is_suspended", "suspended_at"},
	fieldKey:        {"api_key", "token", "api_token"},
	fieldSHA256:     {"hash", "key_hash", "key_sha256", "api_key_hash", "api_key_sha256", "hashed_key"},
	fieldKeyName:    {"api_key_name", "key_label", "label"},
	fieldCreated:    {"created_at", "created_on"},
	fieldExpires: {
		"expires_at", "expires_on", "expiry", "expiry_date", "expiration", "expiration_date", "valid_until",
		"expire_at", "expire_date", "expire_time", "expiry_time", "expiration_time", "valid_to", "key_expires_at",
	},
	fieldScopes:  {"key_scopes", "api_key_scopes"},
	fieldRevoked: {"is_revoked", "revoked_at", "revoked_on"},
}

// CheckColumns returns an error if Options.Columns names a field that does not exist.
func CheckColumns(chosen map[string]string) error {
	for _, field := range slices.Sorted(maps.Keys(chosen)) {
		if _, exists := synonyms[field]; !exists {
			return fmt.Errorf(
				"expected one of %s, got %q",
				strings.Join(slices.Sorted(maps.Keys(synonyms)), ", "),
				field,
			)
		}
	}
	return nil
}

// fold makes "API Key", "apiKey" and "api_key" equal.
func fold(header string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsLetter(r) || unicode.IsDigit(r) {
			return unicode.ToLower(r)
		}
		return -1
	}, header)
}

// columnsNamed returns the positions of the headers that are among names.
func columnsNamed(header []string, names ...string) (found []int) {
	for i, cell := range header {
		if slices.ContainsFunc(names, func(name string) bool { return name != "" && fold(name) == fold(cell) }) {
			found = append(found, i)
		}
	}
	return found
}

// candidates returns the columns that may have a field. The user's choice wins over the standard header, which wins
// over its synonyms.
func candidates(header []string, field string, chosen map[string]string) []int {
	if name, isChosen := chosen[field]; isChosen {
		return columnsNamed(header, name)
	}
	taken := columnsNamed(header, slices.Collect(maps.Values(chosen))...)
	choices := [][]string{{field}, synonyms[field]}
	if field == fieldTenant {
		choices = append(choices, []string{"email"}) // the errors then say which names are allowed
	}
	for _, names := range choices {
		found := slices.DeleteFunc(
			columnsNamed(header, names...),
			func(i int) bool { return slices.Contains(taken, i) },
		)
		if len(found) > 0 {
			return found
		}
	}
	return nil
}

// countFields returns the number of fields for which a row has a header.
func countFields(row []string, chosen map[string]string) (count int) {
	for field := range synonyms {
		if len(candidates(row, field, chosen)) > 0 {
			count++
		}
	}
	return count
}

// findColumns returns the column of each field that the header has.
func findColumns(header []string, chosen map[string]string) (map[string]int, error) {
	columns := map[string]int{}
	for _, field := range slices.Sorted(maps.Keys(synonyms)) {
		switch found := candidates(header, field, chosen); {
		case len(found) == 1:
			columns[field] = found[0]
		case len(found) > 1:
			return nil, fmt.Errorf(
				"the columns %q and %q could both be %s: rename one, or choose with --column %[3]s=HEADER",
				header[found[0]],
				header[found[1]],
				field,
			)
		case chosen[field] != "":
			return nil, fmt.Errorf("there is no column %q", chosen[field])
		case field == fieldTenant:
			return nil, fmt.Errorf("no column has the tenant's name: name it %s, or use --column %[1]s=HEADER", field)
		}
	}
	return columns, nil
}
