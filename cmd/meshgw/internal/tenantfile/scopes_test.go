package tenantfile_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/cmd/meshgw/internal/tenantfile"
)

func TestScopesAreReadAsDatabasesWriteThem(t *testing.T) {
	for _, cell := range []string{`b:w a:r`, `"a:r, b:w"`, `a:r;b:w`, `a:r|b:w`, `"{a:r,b:w}"`, `"[""a:r"",""b:w""]"`, `"['a:r', 'b:w']"`} {
		row := "acme,key-of-a-test1," + cell + "\n"
		file := read(t, "tenant,key,Scopes\n"+row+row+"acme,key-of-a-test2,\n", tenantfile.Options{})
		keys := content(file).Tenants[0].Keys
		if len(keys) != 2 || keys[0].Scopes == nil || !slices.Equal(*keys[0].Scopes, []string{"a:r", "b:w"}) || keys[1].Scopes != nil {
			t.Errorf("%s: got the keys %+v", cell, keys)
		}
		if !strings.Contains(fmt.Sprint(file.Warnings), "empty for 1 of the keys") {
			t.Errorf("%s: got the warnings %q", cell, file.Warnings)
		}
	}
}

func TestARestrictedKeyIsNotImportedWithAllRights(t *testing.T) {
	const ignored = "this may restrict the key"
	for _, c := range []struct{ header, cell, want string }{
		{"scopes", "[]", "at least one scope"},
		{"scopes", "{}", "at least one scope"},
		{"scopes", "*", "expected a scope"},
		{"scope", "read", ignored},
		{"permissions", "orders:read", ignored},
		{"permissions", "[]", ignored},
		{"permissions", "none", ignored},
		{"Key Permissions", "read", ignored},
		{"access", "read", ignored},
		{"role", "viewer", ignored},
		{"read_only", "true", ignored},
		{"isReadOnly", "1", ignored},
		{"can_write", "false", ignored},
		{"type", "read-only", ignored},
		{"key_type", "read", ignored},
		{"type", "restricted", ignored},
		{"mode", "ro", ignored},
		{"allowed_endpoints", "/orders", ignored},
		{"key_type", "secret", ""},
		{"company_type", "Limited", ""},
		{"country", "RO", ""},
		{"allowed_endpoints", "*", ""},
		{"permissions", "", ""},
		{"permissions", "*", ""},
		{"read_only", "false", ""},
		{"read_only", "", ""},
		{"can_write", "true", ""},
		{"last_access", "2026-01-31", ""},
	} {
		text := fmt.Sprintf("tenant,key,%s\nacme,key-of-a-test,%s\n", c.header, c.cell)
		_, err := tenantfile.Read([]byte(text), tenantfile.Options{})
		if (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s\ngot the error %v, want %q", text, err, c.want)
		}
		read(t, text, tenantfile.Options{Columns: map[string]string{"scopes": ""}})
	}
	text := `[{"name": "acme", "keys": [{"sha256": "` + hashOf("key") + `", "scopes": []}]}]`
	if _, err := tenantfile.Read([]byte(text), tenantfile.Options{}); !strings.Contains(fmt.Sprint(err), "at least one scope") {
		t.Errorf("got the error %v for an empty list in JSON", err)
	}
}
