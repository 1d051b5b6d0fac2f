package tenantfile

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/meshgw/meshgw/routetable"
)

// Other systems restrict a key in many ways. These patterns match folded texts.
const rightsWords = `(scopes?|perm(ission)?s?|privileges?|rights|abilities|capabilities|grants|acls?|roles?|access)`

var (
	rightsHeader = regexp.MustCompile(
		subjectWords + `(allowed|granted|oauth)?` + rightsWords + `(level|type|mode|list|names?|ids?|json)?$`,
	)
	restrictingFlag = regexp.MustCompile(subjectWords + `((read|write|view)only|restricted|scoped)(key|access|flag)?$`)
	permittingFlag  = regexp.MustCompile(
		subjectWords + `((can|may|allow)(read|write|delete)|write?able|(write|full)access)$`,
	)
	targetsHeader = regexp.MustCompile(
		subjectWords + `(allowed|permitted)(endpoints?|paths?|routes?|methods?|actions?|operations?|apis?|models?)$`,
	)
	readOnlyValue = regexp.MustCompile(`^(read|view)only$`)

	// Under other headers, these values may be a name or a country.
	kindHeader     = regexp.MustCompile(`^(api|access)?(key|token)?(type|kind|mode)$`)
	restrictedKind = regexp.MustCompile(`^((read|view|write)only|read|ro|restricted|scoped|limited|publishable)(key)?$`)
)

// These texts mean that a key has no restriction. Words such as "none" are not among them, since they may mean no rights.
var (
	missingScopes = []string{"null", `\n`, "(null)", "<null>"}
	allRights     = []string{"*", `["*"]`, "{*}", "all", "full", "full_access", "full access"}
)

// readScopes reads the scopes of a row's key. The cell is a list with any common separator, or an array as JSON, Python
// or PostgreSQL write it.
func (r *csvReader) readScopes(at place, in row) routetable.KeyScopes {
	text := r.cell(in, fieldScopes)
	if text == "" {
		return ""
	}
	isSeparator := func(c rune) bool { return strings.ContainsRune(`,;|[]{}"'`, c) || unicode.IsSpace(c) }
	list := strings.FieldsFunc(text, isSeparator)
	scopes, err := routetable.NewKeyScopes(&list)
	r.checkCell(at, fieldScopes, err)
	return scopes
}

// findIgnoredRights finds the unused columns, unless the user has said that no key has scopes.
func (r *csvReader) findIgnoredRights(chosen map[string]string) {
	if header, isChosen := chosen[fieldScopes]; isChosen && header == "" {
		return
	}
	used := slices.Collect(maps.Values(r.columns))
	for i, header := range r.header {
		if !slices.Contains(used, i) {
			r.ignoredRights = append(r.ignoredRights, rightsColumn{i, r.restrictionTest(fold(header))})
		}
	}
}

// rightsColumn is an unused column that may restrict keys.
type rightsColumn struct {
	position    int
	mayRestrict func(cell string) bool
}

// restrictionTest returns the test for the cells under a folded header.
func (r *csvReader) restrictionTest(header string) func(cell string) bool {
	isFlag := func(cell string, want bool) bool {
		isSet, _, err := r.times.readFlag(cell)
		return err == nil && isSet == want
	}
	switch {
	case restrictingFlag.MatchString(header):
		return func(cell string) bool { return cell != "" && !isFlag(cell, false) }
	case permittingFlag.MatchString(header):
		return func(cell string) bool { return !isFlag(cell, true) }
	case rightsHeader.MatchString(header), targetsHeader.MatchString(header):
		return func(cell string) bool {
			return cell != "" && !slices.Contains(allRights, strings.ToLower(cell)) && !isFlag(cell, true)
		}
	case kindHeader.MatchString(header):
		return func(cell string) bool { return restrictedKind.MatchString(fold(cell)) }
	}
	return func(cell string) bool { return readOnlyValue.MatchString(fold(cell)) }
}

// rejectIgnoredRights rejects a row whose key would get all rights only because one of its cells is ignored.
func (r *csvReader) rejectIgnoredRights(at place, in row) (isRejected bool) {
	if !r.hasKey(in) || r.cell(in, fieldScopes) != "" {
		return false
	}
	for _, c := range r.ignoredRights {
		if c.mayRestrict(in.valueAt(c.position, missingScopes)) {
			r.reject(at, fmt.Sprintf("%s: this may restrict the key, but the column is not used: "+
				"add --column %s=%[1]q if it lists scopes, add a column %[2]s, "+
				"or add --column %[2]s= to give all keys all rights",
				r.header[c.position], fieldScopes))
			return true
		}
	}
	return false
}

// warnOfEmptyScopes points out the keys whose cell for scopes is empty.
func (r *csvReader) warnOfEmptyScopes() {
	if _, exists := r.columns[fieldScopes]; !exists {
		return
	}
	count := 0
	for key := range r.keys {
		if key.scopes == "" {
			count++
		}
	}
	if count > 0 {
		r.warn("the column %q is empty for %d of the keys, which therefore have all rights",
			r.header[r.columns[fieldScopes]], count)
	}
}
