package tenantfile

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/quota/billing"
	"github.com/meshgw/meshgw/routetable"
)

// csvReader adds the rows of a CSV file to a File. Each row has a tenant and at most one of its keys.
type csvReader struct {
	*File
	header  []string
	columns map[string]int // by field
	width   int            // the most cells that a row may have, including empty cells at its end
	times   timeReader
	now     time.Time

	states          map[string]stateColumn // the columns of revoked and suspended, by field
	ignoredStates   []stateColumn
	ignoredExpiries []int // the positions of columns
	ignoredOthers   []int // the positions of the unused columns that are not in ignoredStates
	ignoredRights   []rightsColumn

	positions map[string]int             // in File.Tenants, by name
	settings  map[tenantField]firstValue // what earlier rows have said about their tenants
	keys      map[tenantKey]bool         // lets a row be repeated
	plainKeys int                        // the number of keys that the reader has hashed
	hashLike  int                        // the number of those keys that look like hashes
}

type tenantField struct{ tenant, field string }

type firstValue struct{ value, where string }

type tenantKey struct {
	tenant string
	key    api.TenantKeyRecord // without its scopes, whose pointers would differ
	scopes routetable.KeyScopes
}

func (f *File) readCSV(text string, chosen map[string]string) error {
	t, err := readTable(text, chosen)
	if err != nil {
		return err
	}
	columns, err := findColumns(t.header.cells, chosen)
	if err != nil {
		return fmt.Errorf("row %d: %w", t.header.line, err)
	}
	if len(t.rows) == 0 {
		return errors.New("the file has a header, but no rows")
	}
	r := &csvReader{
		File:      f,
		header:    t.header.cells,
		columns:   columns,
		width:     t.width(),
		now:       time.Now(),
		positions: map[string]int{},
		settings:  map[tenantField]firstValue{},
		keys:      map[tenantKey]bool{},
	}
	r.findStateColumns(chosen)
	r.findIgnoredRights(chosen)
	for _, row := range t.rows {
		r.addRow(row)
		if err := f.checkProgress(len(f.Tenants), len(r.keys)+len(f.Revoked)); err != nil {
			return err
		}
	}
	if _, isChosen := chosen[fieldTenant]; !isChosen && r.mayNameKeys(t.rows) {
		return fmt.Errorf("row %d: the column %q may have the names of keys instead of tenants: "+
			"choose the tenant's column with --column %s=HEADER", t.header.line, r.header[columns[fieldTenant]], fieldTenant)
	}
	r.warnOfColumns(t.rows)
	r.warnOfEmptyScopes()
	return nil
}

// mayNameKeys reports whether rows that differ in an ignored column were joined by a column called "name". In a table of
// keys, that is the key's name, so all customers with a key named "default" would share one tenant.
func (r *csvReader) mayNameKeys(rows []row) bool {
	if fold(r.header[r.columns[fieldTenant]]) != "name" {
		return false
	}
	used := slices.Collect(maps.Values(r.columns))
	others := map[string]string{} // the ignored cells of each name's previous row
	for _, in := range rows {
		var ignored []string
		for i, cell := range in.cells {
			if cell != "" && !slices.Contains(used, i) {
				ignored = append(ignored, cell)
			}
		}
		name := r.cell(in, fieldTenant)
		rest := strings.Join(ignored, "\n")
		if previous, isRepeated := others[name]; isRepeated && previous != rest {
			return true
		}
		others[name] = rest
	}
	return false
}

// cell returns the value of a field. It is empty if the file lacks the column, or marks the value as missing.
func (r *csvReader) cell(in row, field string) string {
	i, exists := r.columns[field]
	switch {
	case !exists:
		return ""
	case field == fieldTenant, field == fieldPlan, field == fieldCell, field == fieldRegions:
		return in.valueAt(i, missingNames)
	case field == fieldScopes:
		return in.valueAt(i, missingScopes)
	}
	return in.valueAt(i, missingValues)
}

// These texts mark a missing value. The words that only missingValues has are valid names, such as the region na.
var (
	missingNames  = []string{"null", `\n`, "(null)", "<null>", "n/a", "#n/a", "-"}
	missingValues = slices.Concat(missingNames, []string{"none", "nan", "nat", "na", "nil", "undefined"})
)

// valueAt returns a cell. It is empty if the row is too short, or if the cell is among missing.
func (in row) valueAt(position int, missing []string) string {
	if position >= len(in.cells) || slices.Contains(missing, strings.ToLower(in.cells[position])) {
		return ""
	}
	return in.cells[position]
}

// checkCell records the error of a field under the header that the file has for it.
func (r *csvReader) checkCell(at place, field string, err error) {
	r.check(at, r.header[r.columns[field]], err)
}

func (r *csvReader) addRow(in row) {
	at := place{order: in.line, where: "row " + strconv.Itoa(in.line), tenant: r.cell(in, fieldTenant)}
	isFilled := func(cell string) bool { return cell != "" }
	hasExtraCells := slices.ContainsFunc(in.cells[min(len(in.cells), len(r.header)):], isFilled)
	if hasExtraCells || len(in.cells) > r.width || (len(in.cells) == 1 && len(r.header) > 1) {
		at.tenant = "" // the cell may be in the wrong column, and hold a key
		r.reject(at, fmt.Sprintf("expected %d cells as in the header, got %d", len(r.header), len(in.cells)))
		return
	}
	if err := cmp.Or(checkNotReformatted(at.tenant), checkTenantName(at.tenant)); err != nil {
		r.checkCell(at, fieldTenant, err)
		return
	}
	if _, exists := r.positions[at.tenant]; !exists {
		r.positions[at.tenant] = len(r.Tenants)
		r.Tenants = append(r.Tenants, Tenant{TenantRecord: api.TenantRecord{Name: at.tenant}, place: at})
	}
	t := &r.Tenants[r.positions[at.tenant]]
	r.addSettings(t, at, in)
	created, err := r.times.read(r.cell(in, fieldCreated))
	r.checkCell(at, fieldCreated, err)
	if !created.IsZero() && (t.Created.IsZero() || created.Before(t.Created)) {
		t.Created = created // a tenant is as old as its first key
	}
	if hasEnded := r.addKey(t, at, in, created); !hasEnded && !r.rejectIgnoredRights(at, in) {
		r.checkIgnoredCells(at, in, t.Suspended)
	}
}

func (r *csvReader) addSettings(t *Tenant, at place, in row) {
	plan := r.cell(in, fieldPlan)
	r.checkCell(at, fieldPlan, checkOptionalName(plan))
	t.Plan = r.agree(at, fieldPlan, plan)

	priority := strings.ToLower(r.cell(in, fieldPriority))
	r.checkCell(at, fieldPriority, checkPriority(priority))
	t.Priority = r.agree(at, fieldPriority, priority)

	if cell := r.cell(in, fieldBillingDay); cell != "" {
		// pandas writes 15.0 in a column that has empty cells. CheckDay rejects the result for a text that is no number.
		day, _ := strconv.Atoi(strings.TrimSuffix(cell, ".0"))
		err := billing.CheckDay(day)
		r.checkCell(at, fieldBillingDay, err)
		if err == nil {
			r.agree(at, fieldBillingDay, strconv.Itoa(day))
		}
		t.BillingDay = &day
	}

	r.addPlacement(t, at, in)

	isSuspended, _ := r.readState(at, in, fieldSuspended)
	if r.cell(in, fieldSuspended) != "" {
		t.Suspended = r.agree(at, fieldSuspended, strconv.FormatBool(isSuspended)) == "true"
	}
}

// addPlacement reads the tenant's cell and regions. Commas, semicolons or spaces separate the regions.
func (r *csvReader) addPlacement(t *Tenant, at place, in row) {
	cell := r.cell(in, fieldCell)
	r.checkCell(at, fieldCell, checkOptionalName(cell))
	t.Cell = r.agree(at, fieldCell, cell)

	text := r.cell(in, fieldRegions)
	regions := strings.FieldsFunc(text, func(c rune) bool { return c == ',' || c == ';' || unicode.IsSpace(c) })
	if len(regions) == 0 && text != "" {
		r.checkCell(at, fieldRegions, errors.New("expected the names of regions, such as eu,uk"))
	}
	r.checkCell(at, fieldRegions, routetable.CheckRegions(regions))
	r.agree(at, fieldRegions, strings.Join(slices.Sorted(slices.Values(regions)), ","))
	if len(t.Regions) == 0 && len(regions) > 0 {
		t.Regions = regions
	}
}

// agree returns the first value that the rows of a tenant have for a field. A different value is an error, unless it
// is empty.
func (r *csvReader) agree(at place, field, value string) string {
	first, exists := r.settings[tenantField{at.tenant, field}]
	switch {
	case value == "":
	case !exists:
		r.settings[tenantField{at.tenant, field}] = firstValue{value, at.where}
	case value != first.value:
		r.checkCell(at, field, fmt.Errorf("got %q, but %s has %q for this tenant", value, first.where, first.value))
	}
	return cmp.Or(first.value, value)
}

func (r *csvReader) hasKey(in row) bool {
	return r.cell(in, fieldKey) != "" || r.cell(in, fieldSHA256) != ""
}

// addKey adds the key of a row, and reports whether it is revoked or has expired.
func (r *csvReader) addKey(t *Tenant, at place, in row, created time.Time) (hasEnded bool) {
	key := api.TenantKeyRecord{Name: r.cell(in, fieldKeyName), Created: created}
	err := checkOptionalName(key.Name)
	if err != nil {
		r.checkCell(at, fieldKeyName, fmt.Errorf("%w; --column %s= leaves out the names of keys", err, fieldKeyName))
	}
	key.Expires, err = r.times.readExpiry(r.cell(in, fieldExpires))
	r.checkCell(at, fieldExpires, err)
	isRevoked, revoked := r.readState(at, in, fieldRevoked)
	scopes := r.readScopes(at, in)

	if !r.hasKey(in) {
		isDescribed := key.Name != "" || !key.Expires.IsZero() || scopes != ""
		if isDescribed || isRevoked {
			r.reject(at, "the row describes a key, but has neither the key nor its SHA-256")
		}
		return isRevoked
	}
	key.SHA256 = r.hashOf(at, in)
	switch {
	case isRevoked:
		record := api.RevokedKey{SHA256: key.SHA256, Tenant: t.Name, Name: key.Name, Revoked: revoked}
		r.Revoked = append(r.Revoked, Revocation{record, at})
	case !r.keys[tenantKey{t.Name, key, scopes}]:
		r.keys[tenantKey{t.Name, key, scopes}] = true
		key.Scopes = scopes.List()
		t.Keys = append(t.Keys, key)
		t.keyPlaces = append(t.keyPlaces, at)
	}
	return isRevoked || (!key.Expires.IsZero() && key.Expires.Before(r.now))
}

// hashOf returns the hash of the key in a row that has the key, its hash or both. It is empty after an error.
func (r *csvReader) hashOf(at place, in row) string {
	var given, computed string
	var err error
	if text := r.cell(in, fieldSHA256); text != "" {
		given, err = parseHash(text)
		r.checkCell(at, fieldSHA256, err)
	}
	if key := r.cell(in, fieldKey); key != "" {
		computed, err = hashKey(key)
		r.checkCell(at, fieldKey, err)
		r.plainKeys++
		if _, err := parseHash(key); err == nil && given == "" {
			r.hashLike++
		}
	}
	if given != "" && computed != "" && given != computed {
		r.checkCell(at, fieldSHA256, errors.New("this is not the SHA-256 of the key in the same row"))
	}
	return cmp.Or(given, computed)
}

func (r *csvReader) warnOfColumns(rows []row) {
	used := slices.Collect(maps.Values(r.columns))
	var ignored []string
	for i, header := range r.header {
		isFilled := func(in row) bool { return i < len(in.cells) && in.cells[i] != "" }
		switch {
		case slices.Contains(used, i):
		case header != "":
			ignored = append(ignored, strconv.Quote(header))
		case slices.ContainsFunc(rows, isFilled):
			ignored = append(ignored, "number "+strconv.Itoa(i+1))
		}
	}
	if len(ignored) > 0 {
		r.warn("these columns are ignored: %s. To use a column, add --column FIELD=HEADER", strings.Join(ignored, ", "))
	}
	if len(r.keys)+len(r.Revoked) == 0 {
		r.warn("the file has no keys: they belong in a column named %s or %s", fieldKey, fieldSHA256)
	}
	if r.hashLike > 0 && r.hashLike == r.plainKeys {
		r.warn("the column %q is read as plain keys, but they look like hashes. If they are, use --column %s=%s",
			r.header[r.columns[fieldKey]], fieldSHA256, r.header[r.columns[fieldKey]])
	}
}

func (f *File) warn(format string, args ...any) {
	f.Warnings = append(f.Warnings, fmt.Sprintf(format, args...))
}
