package routetable

import "github.com/meshgw/meshgw/routetable/match"

// checkPercentClasses warns if an open route gets a custom method of a protected route, such as /jobs/7:cancel, only
// because a class with % accepts the colon. Unlike the other checks, it also covers a protected route without a match.
func (a *guardAudit) checkPercentClasses() {
	var protected, changedProtected, changedOpen, keptOpen []*match.Route[CompiledRoute]
	for _, r := range a.table.rules {
		if r.TCP || r.ignores(warnBypassed) {
			continue
		}
		_, isChanged := a.changed[r]
		switch {
		case !r.servesContent():
		case isChanged:
			changedOpen = append(changedOpen, &r.conditions)
		default:
			keptOpen = append(keptOpen, &r.conditions)
		}
		if r.guardsItsPaths() || (r.Spec.isProtected() && r.servesContent()) {
			protected = append(protected, &r.conditions)
			if isChanged {
				changedProtected = append(changedProtected, &r.conditions)
			}
		}
	}
	const cure = "exclude: [{path_regex: '.*:.*'}]"
	for _, b := range a.CustomMethods(protected, changedOpen) {
		if !a.bypassing[b.Open] {
			a.warn(
				warnBypassed,
				b.Open,
				"%s, because a class with %% also matches a colon: add %s to this match",
				describeGain(b),
				cure,
			)
		}
	}
	for _, b := range a.CustomMethods(changedProtected, keptOpen) {
		if !a.bypassing[b.Open] {
			a.warn(
				warnBypassed,
				b.Protected,
				"%s, because a class with %% also matches a colon: add %s to its match",
				describeLoss(b),
				cure,
			)
		}
	}
}
