package tenantfile_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/cmd/meshgw/internal/tenantfile"
)

func TestAWordThatDisablesARowCountsUnderAnyHeader(t *testing.T) {
	for header, word := range map[string]string{"billing_status": "cancelled", "Stripe": "CANCELED", "notes": "Expired."} {
		text := fmt.Sprintf("tenant,key,%s\non,key-of-a-test1,active\noff,key-of-a-test2,%s\n", header, word)
		_, err := tenantfile.Read([]byte(text), tenantfile.Options{})
		if got := fmt.Sprint(err); !strings.HasPrefix(got, "row 3: tenant off: "+header+": this may take access away") {
			t.Errorf("%s: got the error %s", header, got)
		}
		got := content(read(t, text, tenantfile.Options{Columns: map[string]string{"suspended": header}}))
		if got.Tenants[0].Suspended || !got.Tenants[1].Suspended {
			t.Errorf("%s: got %+v, want only the second tenant suspended", header, got.Tenants)
		}
	}
}

func TestAnIgnoredCellIsRejectedOnlyIfItsRowWouldGetAccess(t *testing.T) {
	for text, want := range map[string]string{
		"tenant,key,company\na,key-of-a-test,Closed Loop Ltd\n":            "",
		"tenant,key,mfa_enabled,access\na,key-of-a-test,false,full\n":      "",
		"tenant,key,suspended,billing\na,key-of-a-test,true,cancelled\n":   "",
		"tenant,key,revoked,billing\na,key-of-a-test,true,cancelled\n":     "",
		"tenant,key,suspended,billing\na,key-of-a-test,false,cancelled\n":  "billing: this may take access away",
		"tenant,key,suspended,key_comment\na,key-of-a-test,true,revoked\n": "key_comment: this may take access away",
		"tenant,plan,billing\na,pro,cancelled\n":                           "billing: this may take access away",
		"tenant,,key\na,cancelled,key-of-a-test\n":                         "column 2: this may take access away",
	} {
		_, err := tenantfile.Read([]byte(text), tenantfile.Options{})
		if (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s\ngot the error %v, want %q", text, err, want)
		}
	}
}

func TestACancellationInABillingColumnIsNotIgnored(t *testing.T) {
	for _, c := range []struct{ header, paying, gone string }{
		{"stripe_status", "active", "unpaid"},
		{"stripe_status", "trialing", "incomplete_expired"},
		{"billing_suspended", "false", "true"},
		{"plan_cancelled_at", "", "2024-01-31"},
		{"billing_active", "1", "0"},
		{"is_membership_active", "yes", "no"},
		{"has_access", "true", "false"},
	} {
		text := fmt.Sprintf("tenant,key,billing_state,%s\non,key-of-a-test1,CA,%s\noff,key-of-a-test2,NY,%s\n", c.header, c.paying, c.gone)
		_, err := tenantfile.Read([]byte(text), tenantfile.Options{})
		if got := fmt.Sprint(err); !strings.HasPrefix(got, "row 3: tenant off: "+c.header+": this may take access away") {
			t.Errorf("%s: got the error %s", c.header, got)
		}
		got := content(read(t, text, tenantfile.Options{Columns: map[string]string{"suspended": c.header}}))
		if got.Tenants[0].Suspended || !got.Tenants[1].Suspended {
			t.Errorf("%s: got %+v, want only the second tenant suspended", c.header, got.Tenants)
		}
	}
}

func TestColumnsNamedCellAndRegionsCanBeIgnored(t *testing.T) {
	const text = "tenant,key,cell,regions\nacme,key-of-a-test,+1 555 0100,EMEA\n"
	file := read(t, text, tenantfile.Options{Columns: map[string]string{"cell": "", "regions": ""}})
	if got := content(file).Tenants[0]; got.Cell != "" || len(got.Regions) > 0 {
		t.Errorf("got %+v, want no cell and no regions", got)
	}
}
