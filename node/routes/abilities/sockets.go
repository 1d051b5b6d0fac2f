package abilities

import (
	"errors"
	"fmt"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/dataplane/upstream/dial"
	"github.com/meshgw/meshgw/internal/files"
	"github.com/meshgw/meshgw/routetable"
)

// sockets checks the unix sockets that this node would connect to. A socket that the settings do not
// allow is an error. Any other problem is a warning, because the service may start later.
func (n Node) sockets(upstreams []*routetable.CompiledUpstream) (problems []api.Mistake) {
	for _, u := range upstreams {
		for _, e := range u.Endpoints {
			if e.Socket == "" || (e.Region != "" && e.Region != n.Region) {
				continue
			}
			if err := checkSocket(n.SocketDirs, e.Socket); err != nil {
				problems = append(problems, api.Mistake{
					Object:  u.Spec.ID().String(),
					Field:   "endpoints",
					Detail:  fmt.Sprintf("%s: %v", e.URL, err),
					Warning: !errors.Is(err, dial.ErrSocketNotAllowed),
				})
			}
		}
	}
	return problems
}

func checkSocket(dirs files.Dirs, path string) error {
	resolved, err := dirs.Resolve(path)
	if err == nil {
		err = unix.Access(resolved, unix.W_OK)
	}
	switch {
	case errors.Is(err, files.ErrOutside):
		return dial.ErrSocketNotAllowed
	case errors.Is(err, fs.ErrNotExist):
		return errors.New("the socket does not exist")
	case errors.Is(err, fs.ErrPermission):
		return errors.New("the node's user has no permission to connect to the socket")
	case err != nil:
		return err
	}
	if info, err := os.Stat(resolved); err == nil && info.Mode().Type() != fs.ModeSocket {
		return errors.New("the file is not a socket")
	}
	return nil
}
