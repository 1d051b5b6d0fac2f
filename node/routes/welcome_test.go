package routes

import (
	"testing"

	"github.com/meshgw/meshgw/test/repo"
)

func TestThePackagesWelcomeRouteIsDeletedWithItsFile(t *testing.T) {
	t.Parallel()
	welcome := repo.Read(t, "deploy/packages/routes.yaml")
	n := &fileNode{t: t, dir: t.TempDir()}
	n.write(string(welcome))
	n.start()
	n.apply("app=mine")
	for range 2 {
		n.startWith(testConfig(""))
		n.expect("app=mine")
	}
}
