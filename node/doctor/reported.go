package doctor

import (
	"slices"
	"strings"

	"github.com/meshgw/meshgw/api"
)

// Reporters is a placeholder in the text of a finding that a part returns. The doctor replaces it with the names of all
// nodes that report the finding. It has a control character, so that no name or error message contains it by chance.
const Reporters = "\x00reporters"

// MaxPerCode is how many findings with the same code a part should return, so that a node's report stays small even if
// much is wrong.
const MaxPerCode = 50

// Each returns a finding with the given code and command for each of the first MaxPerCode texts.
func Each(code string, texts []string, next string) (all []api.Finding) {
	for _, text := range texts[:min(len(texts), MaxPerCode)] {
		all = append(all, api.Finding{Code: code, What: text, Next: next})
	}
	return all
}

// reported returns the findings with the given codes that the nodes have made themselves. Findings with the same code
// and text become one finding, which has the earliest time and the command of the first node.
func (r Survey) reported(codes ...string) (all []api.Finding) {
	type key struct{ code, what string }
	var equal groups[key]
	for _, a := range r.Answers {
		for _, code := range codes {
			for _, f := range a.Findings {
				if f.Code != code {
					continue
				}
				equal.add(key{code, f.What}, a.Node, f.Since)
				if len(equal.keys) > len(all) {
					all = append(all, f)
				}
			}
		}
	}
	for i, k := range equal.keys {
		all[i].Nodes = equal.nodes[k]
		all[i].Since = equal.since[k]
		all[i].What = strings.ReplaceAll(k.what, Reporters, joinSome(equal.nodes[k]))
	}
	return all
}

// reports returns whether the node has made a finding with the given code.
func (a NodeReport) reports(code string) bool {
	return slices.ContainsFunc(a.Findings, func(f api.Finding) bool { return f.Code == code })
}

// noteUnknownCodes adds the findings that no check has asked for, which come from nodes of a later release. They become
// notes of the check "members", because this release cannot know whether they are problems.
func (r Survey) noteUnknownCodes(checks []api.Check) {
	known := map[string]bool{}
	for _, c := range checks {
		for _, f := range slices.Concat(c.Findings, c.Notes) {
			known[f.Code] = true
		}
	}
	var unknown []string
	for _, a := range r.Answers {
		for _, f := range a.Findings {
			if !known[f.Code] {
				known[f.Code] = true
				unknown = append(unknown, f.Code)
			}
		}
	}
	members := &checks[slices.IndexFunc(checks, func(c api.Check) bool { return c.Name == api.CheckMembers })]
	members.Notes = append(members.Notes, r.reported(unknown...)...)
}
