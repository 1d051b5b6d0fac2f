package tcpproxy

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestATunnelWhoseRouteWasDeletedEndsInTime(t *testing.T) {
	table := func(routes ...string) func(string) bool {
		return func(route string) bool { return slices.Contains(routes, route) }
	}
	synctest.Test(t, func(t *testing.T) {
		var all Tunnels
		ended := make(chan string, 5)
		var remove func()
		for _, route := range []string{"stays", "goes", "returns", "late", "closed"} {
			has := table("stays", "goes", "returns", "closed") // and late was deleted as its tunnel began
			remove = all.Add(route, func() { ended <- route }, has)
		}
		all.RoutesChanged(table("stays"))
		remove()
		time.Sleep(gracePeriod / 2)
		all.RoutesChanged(table("stays", "returns"))
		time.Sleep(gracePeriod)
		synctest.Wait()
		close(ended)
		var got []string
		for route := range ended {
			got = append(got, route)
		}
		slices.Sort(got)
		if !slices.Equal(got, []string{"goes", "late"}) || len(all.open) != 4 {
			t.Errorf("ended: %v, %d are known", got, len(all.open))
		}
	})
}
