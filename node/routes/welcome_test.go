package routes

import (
	"os"
	"testing"
)

func TestThePackagesWelcomeRouteIsDeletedWithItsFile(t *testing.T) {
	t.Parallel()
	welcome, err := os.ReadFile("../../deploy/packages/routes.yaml")
	if err != nil {
		t.Fatal(err)
	}
	n := &fileNode{t: t, dir: t.TempDir()}
	n.write(string(welcome))
	n.start()
	n.apply("app=mine")
	for range 2 {
		n.startWith(testConfig(""))
		n.expect("app=mine")
	}
}
