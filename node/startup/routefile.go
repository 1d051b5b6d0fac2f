package startup

import (
	"io"
	"path/filepath"
	"slices"

	"github.com/meshgw/meshgw/internal/files"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/routefile"
)

// fileHasPlans reports whether a route file has routes for stored tenants. It returns false if the file is invalid,
// which the node reports when it applies the file.
func fileHasPlans(path string) bool {
	disk := routefile.FileReader{
		Glob: filepath.Glob,
		Open: func(path string) (io.ReadCloser, error) { return files.Open(path) },
	}
	source, err := disk.File(path)
	if err != nil {
		return false
	}
	sources, err := disk.Include(files.Lookup, source)
	if err != nil {
		return false
	}
	file, err := routefile.Decode(files.Lookup, sources...)
	hasPlans := func(r routetable.Route) bool { return len(r.Plans) > 0 }
	return err == nil && slices.ContainsFunc(file.Spec.Routes, hasPlans)
}
