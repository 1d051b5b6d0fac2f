package llmusage_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/dataplane/protocol/llmusage"
)

func TestFurtherModelsAreFoundInFallbacksModelsAndTools(t *testing.T) {
	for body, want := range map[string][]string{
		`{"model":"a","messages":[{"model":"x"}],"stop":["y"]}`:                  nil,
		`{"models":["a","b","a",null],"Fallbacks":["c",{"n":1,"MODEL":"d"}]}`:    {"a", "b", "c", "d"},
		`{"tools":[{"name":"model","a":{"model":"x"},"mod\u0065l":"a\/b"},"y"]}`: {"a/b"},
		`{"tools":[{"model":"a","model":"b"},{"model":null},["model","x"]]}`:     {"a", "b"},
		`{"models":"a","user":"x"}`:                                              {"a"},
		`{"models":["` + strings.Repeat("a", 300) + `"]}`:                        {""},
	} {
		for _, size := range []int{1, 1000} {
			if got := scanRequest(body, size).FurtherModels(); !slices.Equal(got, want) {
				t.Errorf("%s: got %q, want %q", body, got, want)
			}
		}
	}
}

func TestTooManyFurtherModelsCountAsAnUnknownModel(t *testing.T) {
	var names strings.Builder
	for i := range 1000 {
		fmt.Fprintf(&names, `"m%d",`, i)
	}
	got := scanRequest(`{"models":[`+names.String()+`"last"]}`, 1000).FurtherModels()
	if len(got) > 100 || !slices.Contains(got, "") {
		t.Errorf("got %q, want a few names and the empty string", got)
	}
}

func TestASecondScanContinuesTheFirst(t *testing.T) {
	var c llmusage.Call
	c.Scan([][]byte{[]byte(`{"mod`)})
	for range 2 {
		c.Scan([][]byte{[]byte(`{"model":`), []byte(`"a"}`)})
	}
	if got := c.Request.Model(""); got != "a" || !c.Request.IsObject() || c.Scanned() != 13 {
		t.Errorf("got the model %q after %d bytes, want a after 13", got, c.Scanned())
	}
}

func BenchmarkCall(b *testing.B) {
	for name, unit := range map[string]string{
		"prose":   `The gateway reads each request once, and then it sends the bytes on.\n`,
		"code":    `\tif name == \"model\" {\n`,
		"escaped": `\u4e2d`,
		"file":    "aZ9+",
	} {
		text := strings.Repeat(unit, 200_000/len(unit))
		body := []byte(`{"messages":[{"role":"user","content":"` + text + `"}],"model":"a"}`)
		b.Run(name, func(b *testing.B) {
			b.SetBytes(int64(len(body)))
			for b.Loop() {
				new(llmusage.Call).Scan([][]byte{body})
			}
		})
	}
}
