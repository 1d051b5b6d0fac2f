package limits

import (
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/meshgw/meshgw/quota"
)

func hundredADay() *quota.Limit {
	return &quota.Limit{Name: "daily", Rate: 100.0 / (24 * 3600), Burst: 100, Hold: quota.HoldAuto}
}

// offerKeys sends one request for each of count keys, which are numbered from first.
func (n *node) offerKeys(t *testing.T, l *quota.Limit, first, count int) {
	t.Helper()
	for i := range count {
		d := n.Take([]quota.Cost{{Limit: l, Key: n.Key(l, []byte(strconv.Itoa(first+i)))}})
		if d.Verdict == quota.Wait {
			d = n.Wait(d.Ticket, func() bool { return false }, nil)
		}
		if d.Verdict != quota.Allow {
			t.Fatalf("the request of key %d gets %+v", first+i, d)
		}
	}
}

func TestManyNewKeysAreSentInBatchesThatNeedNoRepair(t *testing.T) {
	const perSecond, seconds = 750, 12
	synctest.Test(t, func(t *testing.T) {
		net := &network{}
		n := net.add(t, "a", openTestDir(t))
		peer := newState(time.Now)
		n.push = func() {
			for {
				data, oversized := n.state.Changes(1250)
				if oversized {
					t.Error("a batch is only announced, so that peers have to repair their replicas")
				}
				if data == nil {
					return
				}
				if err := peer.Merge(data); err != nil {
					t.Error(err)
				}
			}
		}
		l := hundredADay()
		defer net.start(l)()
		for second := range seconds {
			n.offerKeys(t, l, second*perSecond, perSecond)
			time.Sleep(time.Second)
		}
		time.Sleep(recordsInterval)
		if got := len(peer.records()); got != perSecond*seconds {
			t.Errorf("the peer has %d records, want %d", got, perSecond*seconds)
		}
	})
}

func TestTheFileHasTheRecordsThatWaitForTheirTurn(t *testing.T) {
	const keys = 100
	synctest.Test(t, func(t *testing.T) {
		net := &network{}
		dir := openTestDir(t)
		n := net.add(t, "a", dir)
		l := hundredADay()
		defer net.start(l)()
		for round := 1; round <= 2; round++ { // in the second round, the State has older records of the keys
			n.offerKeys(t, l, 0, keys)
			time.Sleep(recordsInterval - time.Second)
			afterCrash := newState(time.Now)
			data, err := dir.Read(stateFile)
			if err == nil {
				err = afterCrash.restore(data)
			}
			var saved int64
			for _, r := range afterCrash.records() {
				saved += r.Taken
			}
			if err != nil || saved < int64(round*keys) {
				t.Errorf("the file has %d requests and the error %v, want %d requests", saved, err, round*keys)
			}
			time.Sleep(time.Second)
		}
	})
}
