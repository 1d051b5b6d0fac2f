package audit

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/admincalls"
	"github.com/meshgw/meshgw/internal/state/datastate"
	"github.com/meshgw/meshgw/internal/text/values"
)

func (l *Log) calls() []admincalls.Call {
	return admincalls.Group("Audit log", []admincalls.Call{{
		Pattern: "GET /v1/audit", ID: "listAuditRecords", Since: "0.11.0",
		Roles:  admincalls.Read | admincalls.Write,
		Needs:  datastate.Any,
		Denial: "the audit log needs the role read or write",
		About: "List the audit log of the whole mesh, newest first and one page at a time. " +
			"If a member is unreachable or keeps no audit log, the page is `incomplete`.",
		Params: []admincalls.Param{
			admincalls.Text("since", "Selects the records within this duration, such as `7d`.").CheckedBy(checkSince),
			admincalls.Text("by", "Selects the records of a token's name, of a rule's name, or of `RULE:SUB`.").
				CheckedBy(checkCaller),
			admincalls.Text("object", "Selects the records of an object, such as `tenant/acme`, or of a kind of objects.").
				CheckedBy(checkObject),
			admincalls.Text("after", "The value of `next` in the previous page.").CheckedBy(checkCursor),
			admincalls.Integer("limit", "The most records on a page, up to 1000. The default is 100.").
				CheckedBy(checkPageSize),
		},
		Query:  admincalls.Strict,
		Result: api.AuditPage{},
		Handle: func(r *admincalls.Request) (any, error) {
			return l.List(r.Context(), api.AuditQuery{
				Since:  r.Query.Duration("since"),
				By:     r.Query.Text("by"),
				Object: r.Query.Text("object"),
				After:  r.Query.Text("after"),
				Limit:  r.Query.Int("limit"),
			}), nil
		},
	}})
}

func checkSince(text string) error {
	if since, err := values.ParseDuration(text); err != nil || since <= 0 {
		return errors.New("expected a duration above zero, such as 30m or 7d")
	}
	return nil
}

func checkCaller(by string) error {
	if by == "" {
		return errors.New("expected the name of a caller")
	}
	return nil
}

// checkObject rejects an unknown kind, because an empty list would say that the object was never changed.
func checkObject(object string) error {
	kind := kindOf(object)
	if !slices.Contains(admincalls.ObjectKinds(), kind) || object == kind+"/" {
		return fmt.Errorf("expected KIND/NAME or KIND, with one of the kinds %s",
			strings.Join(admincalls.ObjectKinds(), ", "))
	}
	return nil
}

func checkCursor(after string) error {
	if after != "" && !idForm.MatchString(after) {
		return errors.New("expected the value of next in the previous page")
	}
	return nil
}

func checkPageSize(text string) error {
	if n, err := strconv.Atoi(text); err != nil || n < 1 || n > api.MaxAuditPage {
		return fmt.Errorf("must be a number from 1 to %d", api.MaxAuditPage)
	}
	return nil
}
