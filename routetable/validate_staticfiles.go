package routetable

import "slices"

// files checks how a route's static files fit its other keys.
func (v *validator) files(r *Route) {
	if r.Files == nil {
		return
	}
	switch isProxied := r.forwards(); {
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

// accelRedirect checks how accel_redirect fits the other keys of a route.
func (v *validator) accelRedirect(r *Route) {
	switch {
	case r.AccelRedirect == nil:
	case !r.forwards():
		v.errorf("accel_redirect", "needs upstream or split, whose responses name the files")
	case r.Cache != nil:
		v.errorf(
			"accel_redirect",
			"cannot be combined with cache, which would store the upstream's empty response instead of the file",
		)
	}
}

func isPageForMissingFiles(p ErrorPage) bool {
	matches := func(word string) bool { return word == "404" || word == "4xx" || word == "file_not_found" }
	return p.isForGateway() && (len(p.On) == 0 || slices.ContainsFunc(p.On, matches))
}
