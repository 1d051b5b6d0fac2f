package routetable_test

import (
	"testing"

	"github.com/meshgw/meshgw/routetable"
)

func TestTwoListenersCannotShareAPort(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		a, regionA, b, regionB string
		conflict               bool
	}{
		{":80", "", "0.0.0.0:80", "", true},
		{"[::]:80", "", "127.0.0.1:080", "", true},
		{"localhost:80", "", "127.0.0.1:80", "", true},
		{"[::1]:80", "", "[0:0::1]:80", "", true},
		{":80", "eu", ":80", "", true},
		{":80", "eu", "10.0.0.1:80", "eu", true},
		{":80", "eu", ":80", "us", false},
		{"10.0.0.1:80", "", "10.0.0.2:80", "", false},
		{":80", "", ":81", "", false},
	} {
		a, b := routetable.Listener{Name: "a", Address: test.a, Region: test.regionA}, routetable.Listener{Name: "b", Address: test.b, Region: test.regionB}
		for _, both := range [][]routetable.Listener{{a, b}, {b, a}} {
			if errs := routetable.Validate(&routetable.Spec{Listeners: both}).Errors(); (len(errs) > 0) != test.conflict {
				t.Errorf("%+v: got %v", test, errs)
			}
		}
	}
}
