package doctor

import "slices"

// areEnrolled reports whether all of the named nodes were set up by init or join.
func (r Survey) areEnrolled(nodes []string) bool {
	return !slices.ContainsFunc(r.Answers, func(a NodeReport) bool {
		return !a.Enrolled && slices.Contains(nodes, a.Node)
	})
}
