package cache_test

import "testing"

func TestAHeaderThatIsNamedLikeACredentialKeepsTheResponsePrivate(t *testing.T) {
	g := start(t, plain, with(oneMinute))
	for _, name := range []string{"X-Api-Key", "apikey", "Private-Token", "X-Auth-User"} {
		g.expect("fwd=miss", "/"+name, name+": ann")
		g.expect("fwd=miss", "/"+name, name+": bob")
		g.expect("fwd=miss", "/"+name)
	}
	g.expect("fwd=miss", "/", "X-Keyboard: one")
	g.expect("hit", "/", "X-Keyboard: two")
}
