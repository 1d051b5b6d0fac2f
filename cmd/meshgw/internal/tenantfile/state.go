package tenantfile

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"
)

// Other systems say in many ways that a key or a customer has no access. These patterns match folded texts.
const (
	tenantWords  = `user|account|tenant|customer|subscription|org|organization`
	billingWords = `billing|stripe|plan|membership`
	subjectWords = `^(is|date|api|key|token|access|client|app|license|` + tenantWords + `)*`
	ownerWords   = subjectWords + `(` + billingWords + `)*`
	suffixWords  = `(at|on|date|time|timestamp|utc|flag)*$`
	enabledWords = `(active|enabled|valid)`

	disabledWords = `(revoked|suspended|disabled|inactive|invalid|deactivated|deleted|removed|archived|blocked|banned|` +
		`locked|paused|cancell?ed|closed|terminated|expired|` +
		`revocation|suspension|deactivation|deletion|cancellation)`

	expiryWords = `(expir(es?|ed|y|ation)|ends?|notafter|(valid|active)(until|till|to|through|thru))`
)

var (
	enabledHeader  = regexp.MustCompile(ownerWords + `(` + enabledWords + `|has(api)?access)(flag)?$`)
	disabledHeader = regexp.MustCompile(ownerWords + disabledWords + suffixWords)
	statusHeader   = regexp.MustCompile(subjectWords + `(status|state)$`)
	expiryHeader   = regexp.MustCompile(subjectWords + expiryWords + suffixWords)
	tenantHeader   = regexp.MustCompile(`suspen|` + tenantWords + `|` + billingWords)
	keyHeader      = regexp.MustCompile(`key|token`)

	enabledStatus  = regexp.MustCompile(`^(` + enabledWords + `|live|ok|approved|paid|trial|trialing)$`)
	disabledStatus = regexp.MustCompile(`^(` + disabledWords + `|unpaid|incompleteexpired|churned)$`)
)

// These patterns find the words of a header, and match them in lower case.
var (
	headerWord   = regexp.MustCompile(`[A-Z]?[a-z]+|[A-Z]+`)
	allowingWord = regexp.MustCompile(
		`^(` + enabledWords + `|activated|access|allowed|approved|paid|paying|subscribed)$`,
	)
	denyingWord = regexp.MustCompile(
		`^(` + disabledWords + `|no|non|not|ban|block|deny|denied|disable|lock|revoke|suspend)$`,
	)
)

// maxZoneOffset is more than a local time that is read as UTC can be ahead.
const maxZoneOffset = 24 * time.Hour

// stateColumn is a column that says whether a key or a tenant has access.
type stateColumn struct {
	position int
	header   string

	isInverted bool // true means that access is allowed, as in is_active
	isUnclear  bool // true may mean that access is allowed, as in is_paying
	isStatus   bool // the cells are words such as active and revoked
	isOfTenant bool // the header says that the column is not about a key
}

func newStateColumn(headers []string, position int) stateColumn {
	header := headers[position]
	return stateColumn{
		position:   position,
		header:     header,
		isInverted: enabledHeader.MatchString(fold(header)),
		isUnclear:  mayAllow(header),
		isStatus:   statusHeader.MatchString(fold(header)),
		isOfTenant: tenantHeader.MatchString(fold(header)) && !keyHeader.MatchString(fold(header)),
	}
}

// mayAllow reports whether a header has a word that allows access, and no word that denies it.
func mayAllow(header string) bool {
	words := headerWord.FindAllString(header, -1)
	for i := range words {
		words[i] = strings.ToLower(words[i])
	}
	return slices.ContainsFunc(words, allowingWord.MatchString) && !slices.ContainsFunc(words, denyingWord.MatchString)
}

// findStateColumns finds the columns of revoked and suspended, and sorts the unused columns by what their headers
// describe.
func (r *csvReader) findStateColumns(chosen map[string]string) {
	r.states = map[string]stateColumn{}
	for _, field := range []string{fieldRevoked, fieldSuspended} {
		if position, exists := r.columns[field]; exists {
			r.states[field] = newStateColumn(r.header, position)
		}
	}
	used := slices.Collect(maps.Values(r.columns))
	_, hasExpiry := r.columns[fieldExpires]
	_, isExpiryChosen := chosen[fieldExpires]
	for i, header := range r.header {
		if slices.Contains(used, i) {
			continue
		}
		c := newStateColumn(r.header, i)
		if c.isInverted || c.isStatus || disabledHeader.MatchString(fold(header)) {
			r.ignoredStates = append(r.ignoredStates, c)
		} else {
			r.ignoredOthers = append(r.ignoredOthers, i)
		}
		if !hasExpiry && !isExpiryChosen && expiryHeader.MatchString(fold(header)) {
			r.ignoredExpiries = append(r.ignoredExpiries, i)
		}
	}
}

// read reports whether a cell takes access away. at is zero unless the cell has the time of that event.
func (c stateColumn) read(text string, times *timeReader) (isDisabled bool, at time.Time, err error) {
	switch {
	case text == "" && c.isInverted: // PHP and Perl write false as an empty cell
		return false, at, errors.New("expected true or false, got an empty cell")
	case text == "" || enabledStatus.MatchString(fold(text)):
		return false, at, nil
	case disabledStatus.MatchString(fold(text)):
		return true, at, nil
	case c.isStatus: // a status of 1 or true can mean either
		return false, at, fmt.Errorf("expected a word such as active or disabled, got %s", quoteUnlessKey(text))
	}
	isSet, at, err := times.readFlag(text)
	if !c.isInverted {
		if c.isUnclear && err == nil && at.IsZero() {
			return false, at, errors.New("the header does not say whether true gives access or takes it away: " +
				"rename the column to active or disabled")
		}
		return isSet, at, err
	}
	if err != nil || !at.IsZero() {
		return false, time.Time{}, errors.New("expected true or false")
	}
	return !isSet, at, nil
}

// readState reads the field revoked or suspended.
func (r *csvReader) readState(at place, in row, field string) (isDisabled bool, since time.Time) {
	column, exists := r.states[field]
	text := r.cell(in, field)
	if !exists || (text == "" && !r.hasKey(in)) {
		return false, since
	}
	isDisabled, since, err := column.read(text, &r.times)
	if since.After(r.now.Add(maxZoneOffset)) {
		err = fmt.Errorf(
			"this date is in the future: if it is an expiry, use --column %s=%q",
			fieldExpires,
			column.header,
		)
	}
	r.checkCell(at, field, err)
	return isDisabled, since
}

// checkIgnoredCells rejects a row that would get access only because one of its cells is ignored. The reader does not
// guess whether the cell is about the key or the tenant, because a revocation cannot be undone.
func (r *csvReader) checkIgnoredCells(at place, in row, isSuspended bool) {
	for _, i := range r.ignoredExpiries {
		text := in.valueAt(i, missingValues)
		expires, err := r.times.readExpiry(text)
		_, _, notFlag := r.times.readFlag(text)
		isUnclear := err != nil && notFlag != nil
		if r.hasKey(in) && (!expires.IsZero() || isUnclear) {
			r.reject(at, fmt.Sprintf("%s: this may be the key's expiry, but the column is not used: "+
				"add --column %s=%[1]q, or --column %[2]s= if no key expires", r.header[i], fieldExpires))
			return
		}
	}
	for _, c := range r.ignoredStates {
		// A suspension does not replace a revocation, because the keys work again when it ends.
		isApplied := isSuspended && (c.isOfTenant || fold(in.valueAt(c.position, nil)) == fieldSuspended)
		if !isApplied && r.mayDisable(c, in) {
			r.rejectIgnored(at, c.position)
			return
		}
	}
	// No list of headers is complete, so a word such as "cancelled" counts under any header.
	for _, i := range r.ignoredOthers {
		if !disabledStatus.MatchString(fold(in.valueAt(i, nil))) {
			continue
		}
		if !isSuspended || keyHeader.MatchString(fold(r.header[i])) {
			r.rejectIgnored(at, i)
			return
		}
	}
}

// rejectIgnored rejects a row because its cell in an unused column may take access away.
func (r *csvReader) rejectIgnored(at place, position int) {
	const problem = "this may take access away, but the column is not used"
	header := r.header[position]
	if header == "" {
		r.reject(at, fmt.Sprintf("column %d: %s: give it a header, or remove it", position+1, problem))
		return
	}
	r.reject(at, fmt.Sprintf("%s: %s: add --column %s=%[1]q or --column %[4]s=%[1]q, or remove the column",
		header, problem, fieldRevoked, fieldSuspended))
}

// mayDisable reports whether a cell takes access away, or is not understood.
func (r *csvReader) mayDisable(c stateColumn, in row) bool {
	text := in.valueAt(c.position, missingValues)
	if text == "" && !r.hasKey(in) {
		return false
	}
	isDisabled, _, err := c.read(text, &r.times)
	return isDisabled || (err != nil && fold(c.header) != "state") // that may be part of an address
}
