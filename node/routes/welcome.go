package routes

import (
	"bytes"

	"github.com/meshgw/meshgw/internal/files"
	"github.com/meshgw/meshgw/routetable/filesync"
	"github.com/meshgw/meshgw/routetable/routefile"
)

// dropWelcome deletes the package's welcome route once the node runs without the file that the route refers to, as
// it does after meshgw init. The route would otherwise spread through the new mesh. An edited route stays.
func (f *routeFile) dropWelcome() {
	for _, o := range f.record.Objects {
		isWelcome := o.ID == "route/welcome" && bytes.Contains(o.Data, []byte("meshgw is running. Its routes are in"))
		if !isWelcome || !f.table().Holds(o) {
			continue
		}
		empty, err := routefile.Decode(files.Lookup, routefile.Source{Name: f.record.Path, Data: []byte("routes: []")})
		if err == nil {
			_, err = f.edit(empty, "", filesync.Edit{Remove: []string{o.ID}})
		}
		if err != nil {
			f.log.Warn().Err(err).Msg("could not delete the welcome route of the package")
		}
	}
}
