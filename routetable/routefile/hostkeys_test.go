package routefile_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/routetable/routefile"
)

func TestAListenerHasCertificatesForThousandsOfHosts(t *testing.T) {
	t.Parallel()
	var hosts []string
	for i := range 2000 {
		hosts = append(hosts, fmt.Sprintf(`"h%d.test": [{"cert": "secret:c", "key": "secret:k"}]`, i))
	}
	for format, comment := range map[string]string{"JSON": "", "YAML": "# a comment\n"} {
		decode := func(hosts ...string) (*routefile.File, error) {
			text := comment + `{"listeners": [{"name": "a", "address": ":8443", "tls": {"host_certificates": {` + strings.Join(hosts, ",") + `}}}]}`
			return routefile.Decode(nil, routefile.Source{Data: []byte(text)})
		}
		if file, err := decode(hosts...); err != nil || len(file.Spec.Listeners[0].TLS.HostCertificates) != len(hosts) {
			t.Errorf("%s: %v", format, err)
		}
		for _, repeated := range []string{hosts[0], hosts[1999]} {
			if _, err := decode(strings.Join(hosts, ","), repeated); err == nil || !strings.Contains(err.Error(), "duplicate key") {
				t.Errorf("%s with a repeated host: got %v", format, err)
			}
		}
	}
}
