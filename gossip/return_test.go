package gossip_test

import (
	"testing"
	"time"
)

// The third node joins while the second is away, so all that it knows of the second node is its departure.
func TestAReturningNodeIsSoonAliveAtANodeThatOnlyKnowsOfItsDeparture(t *testing.T) {
	for pause := time.Second; pause < 2*time.Second; pause += 50 * time.Millisecond {
		bubble(t, func(l *lab) {
			away := l.mesh(2)[1]
			away.stop()
			<-away.ended
			time.Sleep(20 * time.Second)
			newcomer := l.start("n3", "10.0.0.3", nil)
			time.Sleep(pause)
			l.net.Delay(20*time.Millisecond, 0)
			l.start("n2", "10.0.0.2", nil)
			l.within(10*time.Second, "Serf at n3 sees n2", func() bool { return newcomer.SerfStatus("n2") == "alive" })
			l.within(50*time.Millisecond, "n3 sees n2", func() bool { return alive(newcomer.Mesh) == 3 })
		})
	}
}
