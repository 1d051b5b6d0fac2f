package budget

import "testing"

func TestTheBudgetLeavesRoomForTheNodeAndItsGarbage(t *testing.T) {
	for limit, want := range map[int64]int64{60: 30, 100: 60, 230: 184, 1000: 800} {
		if got := sizeFor(limit<<20) >> 20; got != want {
			t.Errorf("with a limit of %d MiB: got %d MiB, want %d", limit, got, want)
		}
	}
}
