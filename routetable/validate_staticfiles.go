package routetable

import "slices"

// files checks how a route's static files fit its other keys.
func (v *validator) files(r *Route) {
	if r.Files == nil {
		return
	}
	switch isProxied := r.Upstream != "" || r.Split != nil; {
	case r.Files.PassMissing && !isProxied:
		v.errorf("files.pass_missing", "needs upstream or split, which gets the requests for missing files")
	case !r.Files.PassMissing && isProxied:
		v.errorf("files", "to send only the requests for missing files to the upstream, add pass_missing: true")
	}
	if r.Files.NotFound != "" && slices.ContainsFunc(r.ErrorPages, isPageForMissingFiles) {
		v.warnf(
			warnNoEffect,
			"files.not_found",
			"has no effect, because a page in error_pages also matches 404 and takes precedence",
		)
	}
}

func isPageForMissingFiles(p ErrorPage) bool {
	matches := func(word string) bool { return word == "404" || word == "4xx" || word == "file_not_found" }
	return p.isForGateway() && (len(p.On) == 0 || slices.ContainsFunc(p.On, matches))
}
