package tenantfile_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/cmd/meshgw/internal/tenantfile"
)

func TestAColumnThatDisablesARowIsNeverIgnored(t *testing.T) {
	for _, c := range []struct{ header, on, off string }{
		{"status", "Active", "revoked"},
		{"Key State", "enabled", "CANCELLED"},
		{"state", "active", "blocked"},
		{"is_active", "t", "f"},
		{"enabled", "1", "0"},
		{"disabled", "false", "true"},
		{"client_status", "active", "disabled"},
		{"active_flag", "Y", "N"},
		{"date_revoked", "", "2026-01-31"},
		{"Revocation Date (UTC)", "", "2026-01-31"},
		{"deleted_at", "NULL", "2026-01-31 10:00:00"},
	} {
		text := fmt.Sprintf("tenant,key,%s\non,key-of-a-test1,%s\noff,key-of-a-test2,%s\n", c.header, c.on, c.off)
		_, err := tenantfile.Read([]byte(text), tenantfile.Options{})
		if got := fmt.Sprint(err); !strings.HasPrefix(got, "row 3: tenant off: "+c.header+": this may take access away") {
			t.Errorf("%s: got the error %s", c.header, got)
		}
		got := content(read(t, text, tenantfile.Options{Columns: map[string]string{"revoked": c.header}}))
		if len(got.Revoked) != 1 || got.Revoked[0].SHA256 != hashOf("key-of-a-test2") {
			t.Errorf("%s: got the revocations %+v, want only k2", c.header, got.Revoked)
		}
		got = content(read(t, text, tenantfile.Options{Columns: map[string]string{"suspended": c.header}}))
		if got.Tenants[0].Suspended || !got.Tenants[1].Suspended {
			t.Errorf("%s: got %+v, want only the second tenant suspended", c.header, got.Tenants)
		}
	}
}

func TestANumericStatusIsNotGuessed(t *testing.T) {
	for _, columns := range []map[string]string{nil, {"revoked": "status"}} {
		_, err := tenantfile.Read([]byte("tenant,key,status\na,key-of-a-test,1\n"), tenantfile.Options{Columns: columns})
		if got := fmt.Sprint(err); !strings.HasPrefix(got, "row 2: tenant a: status: ") {
			t.Errorf("with the columns %v, got the error %s", columns, got)
		}
	}
}

func TestAColumnThatTakesNoMoreAccessAwayIsOnlyReported(t *testing.T) {
	for _, text := range []string{
		"tenant,key,status,is_active\na,key-of-a-test,active,true\n",
		"tenant,key,state,mfa_enabled,last_active\na,key-of-a-test,CA,false,2026-01-31\n",
		"tenant,key,revoked,status\na,key-of-a-test,true,revoked\n",
		"tenant,key,expires,status\na,key-of-a-test,2020-01-31,expired\n",
		"tenant,key,expires,is_expired,is_active\na,key-of-a-test,2020-01-31,true,false\n",
		"tenant,key,expired\na,key-of-a-test,false\n",
		"tenant,key,end_date,trial_ends_at,card_expiry\na,key-of-a-test,NULL,2020-01-31,01/30\n",
		"tenant,key,is_active\na,key-of-a-test,true\nb,,\n",
		"tenant,key,suspended,status,account_status\na,key-of-a-test,true,suspended,cancelled\n",
	} {
		if got := fmt.Sprint(read(t, text, tenantfile.Options{}).Warnings); !strings.Contains(got, "are ignored") {
			t.Errorf("%s\ngot the warnings %s", text, got)
		}
	}
}

func TestAnExpiryUnderAnotherHeaderIsNeverIgnored(t *testing.T) {
	for _, header := range []string{"end_date", "Expires (UTC)", "token_expires_at", "not_after", "expired_at"} {
		text := "tenant,key," + header + "\nopen,key-of-a-test1,\nends,key-of-a-test2,2999-01-31\n"
		_, err := tenantfile.Read([]byte(text), tenantfile.Options{})
		if got := fmt.Sprint(err); !strings.HasPrefix(got, "row 3: tenant ends: "+header+": this may be the key's expiry") {
			t.Errorf("%s: got the error %s", header, got)
		}
		got := content(read(t, text, tenantfile.Options{Columns: map[string]string{"expires": header}}))
		if expires := got.Tenants[1].Keys[0].Expires; expires.Year() != 2999 {
			t.Errorf("%s: got the expiry %v", header, expires)
		}
	}
	read(t, "tenant,key,end_date\na,key-of-a-test,2020-01-31\n", tenantfile.Options{Columns: map[string]string{"expires": ""}})
}

func TestARowWhoseAccessIsUnclearIsRejected(t *testing.T) {
	const unused = "this may take access away"
	for _, c := range []struct{ name, header, cells, field, want string }{
		{"an expired status without an expiry", "expires,status", "never,expired", "", unused},
		{"an expired status before the expiry", "expires,status", "2999-01-31,expired", "", unused},
		{"a revoked key of a suspended tenant", "suspended,key_status", "true,revoked", "", unused},
		{"an empty cell that is ignored", "is_active", "", "", unused},
		{"an empty cell for revoked", "is_active", "", "revoked", "got an empty cell"},
		{"an empty cell for suspended", "is_active", "", "suspended", "got an empty cell"},
		{"a revocation in the future", "expired_at", "2999-01-31", "revoked", "in the future"},
	} {
		columns := map[string]string{}
		if c.field != "" {
			columns[c.field] = c.header
		}
		text := fmt.Sprintf("tenant,key,%s\na,key-of-a-test,%s\n", c.header, c.cells)
		_, err := tenantfile.Read([]byte(text), tenantfile.Options{Columns: columns})
		if got := fmt.Sprint(err); !strings.Contains(got, c.want) {
			t.Errorf("%s: got the error %s", c.name, got)
		}
	}
}

func TestAFlagThatMayGiveAccessIsNotReadAsTakingItAway(t *testing.T) {
	for header, isRejected := range map[string]bool{
		"portal_access": true, "loginAllowed": true, "IS_PAYING": true, "login_active": true,
		"is_active": false, "no_access": false, "suspension_active": false, "billing_inactive": false, "frozen": false,
	} {
		for _, field := range []string{"suspended", "revoked"} {
			text := "tenant,key," + header + "\na,key-of-a-test1,true\nb,key-of-a-test2,false\n"
			_, err := tenantfile.Read([]byte(text), tenantfile.Options{Columns: map[string]string{field: header}})
			asksForName := err != nil && strings.Contains(err.Error(), "rename the column to active or disabled")
			if asksForName != isRejected || (err != nil) != isRejected {
				t.Errorf("%s=%s: got the error %v, want a rejection: %t", field, header, err, isRejected)
			}
		}
	}
}
