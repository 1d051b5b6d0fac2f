package staticfilesspec

import "github.com/meshgw/meshgw/routetable/check"

// AccelRedirect lets the upstream decide who may download a file, and leaves the download to the node. If a 2xx response
// has the header X-Accel-Redirect, the client gets the file that the header names.
type AccelRedirect struct {
	// The beginning of the header's path, such as `/_protected`. The rest is the path of the file in `dir`.
	PathPrefix string `json:"path_prefix"`

	// The absolute path of the directory. It must be in or below the node setting `--files-root`.
	Dir string `json:"dir"`
}

// Validate reports every mistake, by the path of its field.
func (a *AccelRedirect) Validate(report check.Reporter) {
	report.Path("path_prefix", a.PathPrefix)
	validateDir(report, a.Dir)
}

// Secrets visits nothing, because the configuration has no secret values.
func (*AccelRedirect) Secrets(func(field string, value *string)) {}
