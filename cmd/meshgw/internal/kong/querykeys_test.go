package kong_test

import (
	"reflect"
	"testing"

	"github.com/meshgw/meshgw/cmd/meshgw/internal/kong"
	"github.com/meshgw/meshgw/routetable"
)

func TestQueryKeysFollowThePlugin(t *testing.T) {
	for _, c := range []struct {
		config    string
		queryKeys bool
		want      routetable.APIKey
	}{
		{"{}", false, routetable.APIKey{Header: "apikey"}},
		{"{}", true, routetable.APIKey{Header: "apikey", Query: "apikey", PassQuery: true}},
		{"{hide_credentials: true, key_names: [apiKey]}", true, routetable.APIKey{Header: "apiKey", Query: "apiKey"}},
		{"{key_in_query: false}", true, routetable.APIKey{Header: "apikey"}},
		{"{key_in_header: false}", true, routetable.APIKey{Header: "apikey", Query: "apikey", PassQuery: true}},
	} {
		doc := "_format_version: '3.0'\nservices: [{name: s, host: h, routes: [{name: r, paths: [/]}]}]\nplugins: [{name: key-auth, config: " + c.config + "}]"
		spec, _, err := kong.Import([]byte(doc), kong.Options{QueryKeys: c.queryKeys})
		if err != nil {
			t.Fatal(err)
		}
		if got := spec.Routes[0].Auth; len(got) != 1 || !reflect.DeepEqual(*got[0].APIKey, c.want) {
			t.Errorf("%s: got the route %+v, want the method %+v", c.config, spec.Routes[0], c.want)
		}
	}
}
