package routetable_test

import (
	"testing"

	"github.com/meshgw/meshgw/routetable"
)

func TestARedirectLeadsBackOnlyWhereThatIsAllowed(t *testing.T) {
	t.Parallel()
	from := &routetable.Origin{Scheme: "https", Host: []byte("a.test"), Port: 443, Path: []byte("/form")}
	for redirect, isError := range map[routetable.Redirect]bool{
		{Host: "a.test"}: true, {Host: "a.test", AllowLoop: true}: false, {Status: 303, AllowLoop: true}: false,
	} {
		table, problems := routetable.Compile(&routetable.Spec{Routes: []routetable.Route{{Name: "r", Redirect: &redirect}}})
		if err := problems.Err(); err != nil {
			t.Fatal(err)
		}
		r := table.CompiledRoute("r")
		if to := string(r.AppendLocation(nil, from)); r.LeadsBack(from) != isError || to != "https://a.test/form" {
			t.Errorf("%+v: got %s, as an error: %t", redirect, to, r.LeadsBack(from))
		}
	}
}
