package admin_test

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"
)

// Only dom.js puts text into the page, and it shows invisible characters as codes.
func TestThePageHasOneWayForText(t *testing.T) {
	files, err := filepath.Glob("ui/*.js")
	if err != nil || len(files) < 10 {
		t.Fatalf("%v, %v", files, err)
	}
	another := regexp.MustCompile(`\.(textContent|innerText|nodeValue) = |createTextNode|[^t]\.title = `)
	for _, file := range files {
		data, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if found := another.Find(data); found != nil && filepath.Base(file) != "dom.js" {
			t.Errorf("%s sets text by %q", file, found)
		}
	}
}
