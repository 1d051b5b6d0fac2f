// Package version identifies the release and the commit that a program was built from.
// The result does not depend on Git tags.
package version

import (
	"runtime/debug"
	"strings"
)

// Number is the semantic version of this source tree. It ends in -dev between releases.
// RELEASING.md describes how a release changes it.
const Number = "0.11.0-dev"

// commit is set by the linker in builds that the Makefile starts, because Go records the
// commit only if it can run Git and -buildvcs is not switched off.
var commit string

// commitLength is the number of hexadecimal digits that are shown. A pseudo-version, which is
// all that "go install" records, has no more.
const commitLength = 12

// Commit returns the abbreviated Git commit of the build, followed by -dirty if the working
// tree had changes. For a release that was installed with "go install" it returns the tag,
// because Go does not record the commit. It returns "unknown" if the build has neither.
func Commit() string {
	if commit != "" {
		return commit
	}
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return "unknown"
	}
	return commitOf(info)
}

func commitOf(info *debug.BuildInfo) string {
	var revision, suffix string
	for _, s := range info.Settings {
		switch {
		case s.Key == "vcs.revision":
			revision = s.Value
		case s.Key == "vcs.modified" && s.Value == "true":
			suffix = "-dirty"
		}
	}
	if len(revision) >= commitLength {
		return revision[:commitLength] + suffix
	}
	module := info.Main.Version
	if !strings.HasPrefix(module, "v") {
		return "unknown"
	}
	// A pseudo-version ends in the commit, as in v0.3.1-0.20261226120000-0123456789ab.
	if parts := strings.Split(module, "-"); len(parts) >= 3 && len(parts[len(parts)-1]) == commitLength {
		return parts[len(parts)-1]
	}
	return module
}
