package migrate

import (
	"bytes"
	"encoding/json"
	"strconv"
	"strings"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/text/printable"
)

const findingsFile = "findings.json"

// A finding is an element of findingsFile. As a map, it keeps the fields that no step knows.
type finding map[string]any

func (f finding) text(field string) string {
	text, _ := f[field].(string)
	return text
}

// editFindings calls edit for each finding that the doctor remembers, and saves the result if it differs.
func editFindings(env Env, edit func(finding)) error {
	// A node must start without this file, so a file that cannot be read is left to the doctor.
	data, _ := env.Dir.Read(findingsFile)
	var findings []finding
	if isValid := json.Unmarshal(data, &findings) == nil; !isValid {
		return nil
	}
	before, _ := json.Marshal(findings) // decoded JSON can always be encoded
	for _, f := range findings {
		edit(f)
	}
	after, _ := json.Marshal(findings)
	if bytes.Equal(after, before) {
		return nil
	}
	return env.Dir.Write(findingsFile, after)
}

// redactFindings removes the quoted lines of route files, which can contain secrets.
func redactFindings(env Env) error {
	return editFindings(env, func(f finding) {
		if what := f.text("what"); what != "" {
			f["what"] = printable.RedactProblems(what)
		}
	})
}

// addFactsToFindings takes the facts about failed requests from a finding's text, such as
// "90 requests failed with 500 on route shop, upstream shop: 100 % of the requests".
func addFactsToFindings(env Env) error {
	return editFindings(env, func(f finding) {
		if f.text("check") != api.CheckErrors || f.text("subject") != "" {
			return
		}
		subject, _, _ := strings.Cut(f.text("what"), ": ")
		_, upstream, _ := strings.Cut(subject, ", upstream ")
		count, _, _ := strings.Cut(subject, " ")
		requests, _ := strconv.ParseUint(count, 10, 64) // zero if the text begins with no number
		f["subject"] = subject
		f["upstream"] = upstream
		f["amount"] = requests
	})
}
