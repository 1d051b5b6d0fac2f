package limits

import (
	"regexp"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/quota"
)

func TestSubjectsShowAddressesButNoOtherValues(t *testing.T) {
	t.Parallel()
	hash := regexp.MustCompile(`\(hidden:[0-9a-f]{8}\)`)
	for subject, want := range map[string]string{
		`tenant=acme client_ip=10.0.0.1`:                         `tenant=acme client_ip=10.0.0.1`,
		`x-api-key="k\" b=\"c" route=r x-team=""`:                `x-api-key=HASH route=r x-team=""`,
		`remote_address="10.0.0.1" masked="10.0.0.0/8" user="u"`: `remote_address="10.0.0.1" masked="10.0.0.0/8" user=HASH`,
		`remote_address="fe80::1%s3cret" cut="s3cret`:            `remote_address=HASH cut=HASH`,
	} {
		if got := hash.ReplaceAllString(hideValues(&quota.Secret{1}, subject), "HASH"); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	if a, b := hideValues(&quota.Secret{1}, `a="b"`), hideValues(&quota.Secret{2}, `a="b"`); a == b {
		t.Errorf("two meshes show %s", a)
	}
}

func TestTheAnswerOfAnOlderNodeIsRedactedAndMatchesOnlyWholeValues(t *testing.T) {
	t.Parallel()
	l := &Limiter{state: new(State)}
	l.state.secret.Store(&quota.Secret{1})
	for asked, found := range map[string]bool{
		"": true, "per-key": true, "x-api-key": true, "s3cret=": true, "X-Api-Key=s3cret=": true, `x-api-key="s3cret="`: true,
		"s3c": false, `x-api-key="s3`: false, "other=s3cret=": false,
	} {
		got := l.Redact([]api.LimitUse{{Limit: api.Limit{Name: "per-key"}, Keys: []api.LimitKey{{Key: "a1", Of: `x-api-key="s3cret="`}}}}, asked)
		if (len(got) > 0) != found || (found && !strings.HasPrefix(got[0].Keys[0].Of, "x-api-key=(hidden:")) {
			t.Errorf("%q: got %+v, want found %t", asked, got, found)
		}
	}
}
