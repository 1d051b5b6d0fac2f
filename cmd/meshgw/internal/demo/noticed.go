package demo

import (
	"cmp"
	"fmt"
	"net/http"
	"strings"
	"time"
)

// An outcome is what a client notices of its request.
type outcome int

const (
	answered outcome = iota
	limited          // refused, because the tenant has used up its limit
	cut              // under way at a process when it was killed
	errored          // status 500 from a service that the demo has broken
	shed             // status 503 while the demo has made the regions too small
	failed           // failed for any other reason
)

// judge says what a client notices. If there is no response, status is 0. killed says
// that the node was killed meanwhile.
func judge(status int, killed bool) outcome {
	switch {
	case status == http.StatusOK:
		return answered
	case status == http.StatusTooManyRequests:
		return limited
	case status == http.StatusInternalServerError:
		return errored
	case status == 0 && killed:
		return cut
	default:
		return failed
	}
}

// noticed is what clients noticed in some time.
type noticed struct {
	requests, limited, cut, errored, shed, failed int

	slowest time.Duration // how long the slowest response took
	late    time.Duration // the longest delay of this process, which shows how busy the machine is
	reason  string        // the reason for the last failure
}

// plus returns what was noticed in both times together.
func (n noticed) plus(o noticed) noticed {
	return noticed{
		requests: n.requests + o.requests,
		limited:  n.limited + o.limited,
		cut:      n.cut + o.cut,
		failed:   n.failed + o.failed,
		errored:  n.errored + o.errored,
		shed:     n.shed + o.shed,
		slowest:  max(n.slowest, o.slowest),
		late:     max(n.late, o.late),
		reason:   cmp.Or(o.reason, n.reason),
	}
}

// lost returns the number of requests that have failed for any reason.
func (n noticed) lost() int { return n.cut + n.errored + n.shed + n.failed }

// servedPercent returns the percentage of the requests that have not failed.
func (n noticed) servedPercent() float64 {
	return 100 * float64(n.requests-n.lost()) / float64(max(1, n.requests))
}

// busy is how late a process is on a machine that has too little CPU for the demo.
const busy = 50 * time.Millisecond

// String says it in a sentence, without its end.
func (n noticed) String() string {
	text := fmt.Sprintf("%s, slowest response %s", n.failures(), millis(n.slowest))
	if n.late >= busy {
		text += fmt.Sprintf(" (this machine is busy: it was up to %s late itself)", millis(n.late))
	}
	return text
}

func (n noticed) failures() string {
	text := fmt.Sprintf("%d requests, %d failed", n.requests, n.lost())
	if n.cut > 0 {
		text += fmt.Sprintf(" (%d under way at the killed node)", n.cut)
	}
	if n.errored > 0 {
		text += fmt.Sprintf(" (%d with status 500 from the broken service)", n.errored)
	}
	if n.shed > 0 {
		text += fmt.Sprintf(" (%d rejected for lack of capacity)", n.shed)
	}
	return text
}

// err returns an error if requests failed that none of the demo's faults explains.
func (n noticed) err() error {
	switch {
	case n.failed == 0:
		return nil
	case n.late >= time.Second:
		return fmt.Errorf(
			"%d of %d requests failed, but this machine is too busy: for %s nothing ran at all. The last one failed with: %s",
			n.failed,
			n.requests,
			millis(n.late),
			n.reason,
		)
	default:
		return fmt.Errorf("%d of %d requests failed, the last one with: %s", n.failed, n.requests, n.reason)
	}
}

// row is a line of the table at the end.
type row struct {
	fault string
	*tally
}

// table shows what clients noticed of each fault.
func table(rows []row) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%-24s %9s %7s %9s\n", "FAULT", "REQUESTS", "FAILED", "SLOWEST")
	for _, r := range rows {
		n := r.read()
		fmt.Fprintf(&b, "%-24s %9d %7d %9s\n", r.fault, n.requests, n.lost(), millis(n.slowest))
	}
	return b.String()
}

func millis(d time.Duration) string {
	return fmt.Sprintf("%d ms", d.Round(time.Millisecond).Milliseconds())
}
