package admin_test

import (
	"encoding/json"
	"os"
	"regexp"
	"testing"

	"github.com/meshgw/meshgw/routetable"
)

// The page shows a key that it does not know in a last step, so a misspelled key would only be out of order.
func TestTheStepsOfARouteListOnlyKeysThatExist(t *testing.T) {
	var schema struct {
		Definitions map[string]struct{ Properties map[string]any } `json:"$defs"`
	}
	if err := json.Unmarshal(routetable.Schema(), &schema); err != nil {
		t.Fatal(err)
	}
	script, err := os.ReadFile("ui/settings.js")
	if err != nil {
		t.Fatal(err)
	}
	steps := regexp.MustCompile(`(?s)const steps = \[.*?\n\];`).Find(script)
	keys := regexp.MustCompile(`"([a-z_]+)"`).FindAllSubmatch(steps, -1)
	if len(keys) == 0 {
		t.Fatal("ui/settings.js has no steps")
	}
	for _, key := range keys {
		if _, exists := schema.Definitions["Route"].Properties[string(key[1])]; !exists {
			t.Errorf("a route has no key %s", key[1])
		}
	}
}
