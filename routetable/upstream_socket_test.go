package routetable_test

import (
	"strings"
	"testing"

	"github.com/meshgw/meshgw/routetable"
)

func TestUnixSocketEndpointsAreValidated(t *testing.T) {
	at := func(url string) []routetable.Endpoint { return []routetable.Endpoint{{URL: url}} }
	for _, tt := range []struct {
		upstream routetable.Upstream
		want     string // a part of the error, or empty if the upstream is valid
	}{
		{routetable.Upstream{Endpoints: at("unix:/run/app/app.sock")}, ""},
		{routetable.Upstream{Endpoints: at("unix:///run/app/app.sock"), Protocol: "h2c"}, ""},
		{routetable.Upstream{Endpoints: at("unix:app.sock")}, "absolute path"},
		{routetable.Upstream{Endpoints: at("unix://run/app.sock")}, "absolute path"},
		{routetable.Upstream{Endpoints: at("unix:/run/app/../other.sock")}, "absolute path"},
		{routetable.Upstream{Endpoints: at("unix:/run/app.sock:/base/")}, "absolute path"},
		{routetable.Upstream{Endpoints: at("http://unix:/run/app.sock")}, "unix:/PATH"},
		{routetable.Upstream{Endpoints: at("unix:/" + strings.Repeat("a", 107))}, "at most 107 bytes"},
		{routetable.Upstream{Endpoints: at("unix:/run/app.sock"), Protocol: "h2"}, "use protocol h2c"},
		{routetable.Upstream{
			Endpoints: []routetable.Endpoint{{URL: "unix:/run/app.sock", Region: "eu"}}, Failover: &routetable.Failover{Via: "direct"},
		}, "cannot be reached directly"},
	} {
		tt.upstream.Name = "app"
		errs := routetable.ValidateObject(&tt.upstream).Errors()
		if (len(errs) == 0) != (tt.want == "") || (len(errs) > 0 && !strings.Contains(errs[0].Message, tt.want)) {
			t.Errorf("%s: got %v, want %q", tt.upstream.Endpoints[0].URL, errs, tt.want)
		}
	}
}
