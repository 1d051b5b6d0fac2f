package live_test

import (
	"strings"
	"testing"

	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/routetable"
)

func TestTheLimitForADescriptorIsTheMostSpecific(t *testing.T) {
	var tree live.DescriptorTree[string]
	for _, text := range []string{
		"user", "user=vip", "user=v*", "user=*p", "user=a*b*c",
		"path=/login,remote_address", "path=/login,remote_address=192.0.2.1", "path,remote_address",
	} {
		tree.Add(&routetable.Descriptor{Domain: "apis", Entries: strings.Split(text, ",")}, &text)
	}
	for asked, want := range map[string]string{
		"user=x": "user", "user=vip": "user=vip", "user=very": "user=v*", "user=up": "user=*p", "user=axbyc": "user=a*b*c", "user=ac": "user",
		"path=/login,remote_address=192.0.2.2": "path=/login,remote_address",
		"path=/login,remote_address=192.0.2.1": "path=/login,remote_address=192.0.2.1",
		"path=/other,remote_address=192.0.2.1": "path,remote_address",
		"path=/login,user=x":                   "", // no way back to path alone
		"path=/login":                          "",
		"user=x,more=1":                        "",
		"unknown=1":                            "",
	} {
		var entries []live.DescriptorEntry
		for part := range strings.SplitSeq(asked, ",") {
			key, value, _ := strings.Cut(part, "=")
			entries = append(entries, live.DescriptorEntry{Key: []byte(key), Value: []byte(value)})
		}
		got := ""
		if found, _ := tree.Find([]byte("apis"), entries, nil); found != nil {
			got = *found
		}
		if got != want {
			t.Errorf("%s: got the limit %q, want %q", asked, got, want)
		}
		if found, _ := tree.Find([]byte("other"), entries, nil); found != nil {
			t.Errorf("%s has a limit in another domain", asked)
		}
	}
}
