package kong

import (
	"github.com/meshgw/meshgw/internal/text/textfile"
	"github.com/meshgw/meshgw/routetable"
)

// problemsOf returns the errors of the YAML decoder with their places. Other errors become one
// problem without a place.
func problemsOf(err error) (problems routetable.Problems) {
	const maxProblems = 20 // further problems are not reported
	for _, e := range textfile.TypeErrors(err) {
		problems = append(problems, routetable.Problem{Line: e.Line, Column: e.Column, Message: e.Cause})
	}
	if problems == nil {
		return routetable.Problems{{Message: err.Error()}}
	}
	return problems.First(maxProblems)
}
