package routefile_test

import (
	"strings"
	"testing"

	"github.com/meshgw/meshgw/routetable/routefile"
)

func TestOnlyAnExportThatHasNoEndIsRefused(t *testing.T) {
	t.Parallel()
	whole := string(routefile.MarkExport([]byte("routes: []\n")))
	begin, _, _ := strings.Cut(whole, "\n")
	for text, wantLine := range map[string]int{
		whole:                                   0,
		strings.TrimSpace(whole):                0,
		strings.ReplaceAll(whole, "\n", "\r\n"): 0,
		whole + "limits: []\n":                  0,
		"routes: []\n":                          0,
		"body: |\n  " + begin + "\n":            0,
		whole[:len(whole)-2]:                    1,
		begin + "\r\nroutes: []\r\n":            1,
		"# Monday\n" + begin + "\nroutes:":      2,
	} {
		if line, err := routefile.CheckExportMarks([]byte(text)); line != wantLine || (err != nil) != (wantLine > 0) {
			t.Errorf("%q: got line %d and %v, want line %d", text, line, err, wantLine)
		}
	}
}
