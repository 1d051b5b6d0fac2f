package limits

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/meshgw/meshgw/quota"
)

func TestTheSidesOfAPartitionDivideTheBurst(t *testing.T) {
	for _, burst := range []int{1, 30} {
		synctest.Test(t, func(t *testing.T) {
			net := &network{}
			for _, name := range []string{"a", "b", "c"} {
				net.add(t, name, openTestDir(t))
			}
			l := &quota.Limit{Name: "l", Rate: float64(burst) / 60, Burst: float64(burst), Hold: quota.HoldAuto, Isolated: 0.5}
			net.nodes[2].side = 1
			net.isSplit = true
			defer net.start(l)()
			time.Sleep(50 * time.Second) // the larger side has not reclaimed the other share yet

			var allowed [2]int // by side
			for range 2 * burst {
				for _, n := range net.nodes {
					if n.offer(l) {
						allowed[n.side]++
					}
				}
			}
			if allowed[0] < max(1, burst*3/4) || allowed[1] < 1 || allowed[0]+allowed[1] > burst+1 {
				t.Errorf("the sides allow %v requests of a burst of %d", allowed, burst)
			}
		})
	}
}
