package node

import (
	"testing"

	"github.com/meshgw/meshgw/api"
)

func TestValidationThroughTheAPIReturnsTheWarningsAlsoForAppliedRoutes(t *testing.T) {
	t.Parallel()
	n, _ := startForOpenAPI(t, "a")
	client, err := api.New(n.addresses.All().Admin, "", nil)
	if err != nil {
		t.Fatal(err)
	}
	file := []byte(`routes:
- {name: data, match: [{path_prefix: /data*}], respond: {status: 200}}`)
	for _, when := range []string{"before", "after"} {
		got, err := client.Review(t.Context(), file)
		if err != nil || !got.Valid || len(got.Warnings) != 1 || got.Warnings[0].Name != "literal-wildcard" || got.Warnings[0].Line != 2 {
			t.Errorf("%s the file is applied: got %+v (error: %v), want the warning literal-wildcard for line 2", when, got, err)
		}
		if _, err := client.Apply(t.Context(), file, api.ApplyOptions{}); err != nil {
			t.Fatal(err)
		}
	}
}
