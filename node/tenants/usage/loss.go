package usage

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/admincalls"
	"github.com/meshgw/meshgw/internal/state/datastate"
	"github.com/meshgw/meshgw/node/limits/archive"
	"github.com/meshgw/meshgw/node/limits/books"
	"github.com/meshgw/meshgw/quota/billing"
	"github.com/meshgw/meshgw/quota/statement"
)

// Damage has the files of a node that are damaged or lost. startup.Damage describes the methods.
type Damage interface {
	Files() []string
	Accept(files []string) error
}

// lossCalls returns the admin call that accepts a loss.
func (a Admin) lossCalls() []admincalls.Call {
	return admincalls.Group("Backups", []admincalls.Call{{
		Pattern: "POST /v1/accept-loss", ID: "acceptLoss",
		Roles: admincalls.Write,
		Needs: datastate.Damaged,
		About: "Accept the loss of this node's damaged and missing files, or of a month's counts without a name. " +
			"The statements concerned keep a note, and are no longer incomplete for that reason.",
		Query: admincalls.Strict,
		Body:  api.LossRequest{}, Result: api.AcceptedLoss{},
		Statuses: admincalls.Statuses{404: "The mesh does not keep that month.", 507: admincalls.DiskFull},
		Audit:    admincalls.NamesAll(lossObjects),
		Large:    true, // it can rewrite a closed month
		Handle: admincalls.WithBody(func(r *admincalls.Request, ask api.LossRequest) (api.AcceptedLoss, error) {
			accept := a.acceptFiles
			if ask.Month != "" {
				accept = func(stamp string) (api.AcceptedLoss, error) { return a.acceptMonth(ask.Month, stamp) }
			}
			stamp := fmt.Sprintf("on %s, at node %s", a.Limits.Limiter.WallTime().UTC().Format(time.DateOnly), a.Node)
			accepted, err := accept(stamp)
			if err == nil && len(accepted.Files)+len(accepted.Months) > 0 {
				a.Limits.Log.Warn().Int("files", len(accepted.Files)).Strs("months", accepted.Months).
					Str("by", r.Caller.Name).Msg("loss accepted")
			}
			return accepted, err
		}),
	}})
}

// lossObjects returns the objects of an accepted loss, for the audit log.
func lossObjects(loss api.AcceptedLoss) (objects []string) {
	for _, month := range loss.Months {
		objects = append(objects, admincalls.Object("month", month))
	}
	for _, file := range loss.Files {
		objects = append(objects, admincalls.Object("file", file))
	}
	return objects
}

// acceptFiles writes the notes first, so that no statement becomes complete without its note.
func (a Admin) acceptFiles(stamp string) (api.AcceptedLoss, error) {
	accepted := api.AcceptedLoss{Files: a.Damage.Files()}
	current := billing.MonthAt(a.Limits.Limiter.WallTime())
	for month := current - archive.KeptMonths; month <= current+1; month++ {
		if !slices.ContainsFunc(accepted.Files, func(file string) bool { return a.Books.MayLack(month, file) }) {
			continue
		}
		// A month of which nothing is left stays incomplete, and needs no note.
		if month < current && !a.Books.Archive().Has(month) && !slices.Contains(a.Books.Months(), month) {
			continue
		}
		note := statement.NewNote(month, 0, "the loss of damaged or incomplete files was accepted "+stamp)
		if err := a.Books.AddNotes(month, []statement.Heading{note}, false); err != nil {
			return api.AcceptedLoss{}, unsaved(err)
		}
		accepted.Months = append(accepted.Months, month.String())
	}
	if err := a.Damage.Accept(accepted.Files); err != nil {
		return api.AcceptedLoss{}, unsaved(err)
	}
	return accepted, nil
}

func (a Admin) acceptMonth(monthText, stamp string) (api.AcceptedLoss, error) {
	month, err := a.Statements.parseMonth("month", monthText)
	if err != nil {
		return api.AcceptedLoss{}, err
	}
	r, err := a.Statements.newReport(month, statement.NoTenants)
	if err != nil {
		return api.AcceptedLoss{}, err
	}
	var notes []statement.Heading
	for key := range r.Nameless {
		notes = append(notes, statement.NewNote(month, key, "counts without a name were accepted "+stamp))
	}
	if strings.Contains(r.gap, books.ClosedWithGap) {
		notes = append(notes, statement.NewNote(month, 0, "the month was closed with a gap, which was accepted "+stamp))
	}
	if len(notes) == 0 {
		return api.AcceptedLoss{}, nil
	}
	if err := a.Books.AddNotes(month, notes, true); err != nil {
		return api.AcceptedLoss{}, unsaved(err)
	}
	return api.AcceptedLoss{Months: []string{month.String()}}, nil
}

func unsaved(err error) error {
	return api.NewProblem(http.StatusInsufficientStorage, "could not save that the loss is accepted: %v", err)
}
