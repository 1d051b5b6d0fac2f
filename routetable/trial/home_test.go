package trial_test

import (
	"testing"
	"time"

	"github.com/meshgw/meshgw/routetable/trial"
)

func TestATrialWithALimitIsStoppedThen(t *testing.T) {
	began := time.Unix(0, 0)
	for limit, isStopped := range map[time.Duration]bool{0: false, time.Hour: true, 2 * time.Hour: false} {
		home := trial.NewHome(began, &trial.Trial{Steps: []trial.Share{500}, Limit: limit}, 500)
		end := home.Decide(began.Add(time.Hour), true).End
		if got := end != nil && end.Kind == trial.Stopped; got != isStopped {
			t.Errorf("with the limit %v, the end after an hour is %v", limit, end)
		}
	}
}
