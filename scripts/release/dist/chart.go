package main

import (
	"context"
	"path/filepath"
)

// chart packs deploy/helm/meshgw, whose Chart.yaml has the same version as the programs.
func (r *release) chart(context.Context) error {
	path := filepath.Join(r.dir, "meshgw-"+r.version+".tgz")
	return writeTarGz(path, []member{{"meshgw", "deploy/helm/meshgw"}}, r.time)
}
