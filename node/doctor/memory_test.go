package doctor_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/doctor"
)

// remembered is what eu-1 remembers of a time in which harm happens to it at each look, until now.
func remembered(looks int, harm func(r *doctor.Survey, look int)) (past []doctor.Past) {
	for look := range looks {
		r := well()
		r.Now = now.Add(-time.Duration(looks-1-look) * doctor.LookEvery)
		r.Answers = r.Answers[:1]
		r.Answers[0].Clock = r.Now
		harm(&r, look)
		past = doctor.Remember(past, diagnose(r))
	}
	return past
}

// after is the diagnosis of a mesh in which all is well, some time after eu-1 has seen something.
func after(past []doctor.Past, passed time.Duration) api.Diagnosis {
	r := well()
	r.Now = now.Add(passed)
	for i := range r.Answers {
		r.Answers[i].Asked, r.Answers[i].Clock, r.Answers[i].Answered = r.Now, r.Now, r.Now
	}
	r.Answers[0].Past = past
	r.Answers[0].Started = now
	return diagnose(r)
}

func TestErrorsBeforeARestartAreFoundAsIfThereWasNone(t *testing.T) {
	past := remembered(3, func(r *doctor.Survey, look int) {
		r.Answers[0].Errors = []doctor.Failure{{Route: "shop", Upstream: "shop", Error: "connect_failure", Count: 17 - look, Last: now.Add(-20 * time.Second), RequestID: "1"}}
	})
	d := after(past, time.Minute)
	if found := d.Checks[4].Findings; d.OK || len(found) != 1 || found[0].What != "17 requests failed with connect_failure on route shop, upstream shop: 100 % of the requests; the last one 1m20s ago" {
		t.Errorf("a minute later: %+v", d.Checks[4])
	}
	d = after(past, time.Hour)
	if notes := d.Checks[4].Notes; !d.OK || len(notes) != 1 || !strings.HasPrefix(notes[0].What, "until 1h0m0s ago: 17 requests failed") {
		t.Errorf("an hour later: %+v", d.Checks[4])
	}
	d = after(doctor.Remember(past, after(nil, 25*time.Hour)), 25*time.Hour)
	if len(d.Checks[4].Notes) != 0 {
		t.Errorf("a day later: %+v", d.Checks[4])
	}
}

func TestWhatLastedIsRememberedWithHowOftenItBegan(t *testing.T) {
	fails := func(r *doctor.Survey) {
		member(*r, "eu-1", "us-1").Status = api.MemberFailed
	}
	past := remembered(60, func(r *doctor.Survey, look int) {
		if look < 10 || look >= 40 {
			fails(r)
		}
	})
	if d := after(past, 0); !d.OK || len(d.Checks[2].Notes) != 0 {
		t.Errorf("it may still go on: %+v", d.Checks[2])
	}
	d := after(past, time.Hour)
	if notes := d.Checks[2].Notes; !d.OK || len(notes) != 1 || !strings.HasPrefix(notes[0].What, "until 1h0m0s ago, 2 times: us-1 has failed") || !notes[0].Since.Equal(now.Add(-59*doctor.LookEvery)) {
		t.Errorf("an hour later: %+v", d.Checks[2])
	}
	r := well()
	fails(&r)
	r.Answers[0].Past = past
	if c := diagnose(r).Checks[2]; len(c.Findings) != 1 || len(c.Notes) != 0 {
		t.Errorf("while it goes on: %+v", c)
	}
	if past := remembered(30, func(r *doctor.Survey, look int) {
		if look < 2 {
			fails(r)
		}
	}); len(past) != 0 {
		t.Errorf("a moment is remembered: %+v", past)
	}
}

func TestTheMemoryIsBounded(t *testing.T) {
	past := remembered(100, func(r *doctor.Survey, look int) {
		r.Answers[0].Errors = []doctor.Failure{{Route: fmt.Sprintf("r%d", look), Error: "500", Count: 5, Last: r.Now}}
	})
	if len(past) != 50 || !strings.Contains(past[0].What, "r99") {
		t.Errorf("%d remembered, the first %+v", len(past), past[0])
	}
	if notes := after(past, time.Hour).Checks[4].Notes; len(notes) != 5 {
		t.Errorf("%d notes", len(notes))
	}
}

func TestAHungEndpointIsRememberedWithItsLargestNumberOfClients(t *testing.T) {
	clients := []int{5, 500, 200, 50, 3}
	past := remembered(len(clients), func(r *doctor.Survey, look int) {
		r.Answers[0].Unfinished.Unanswered = []doctor.NoAnswer{
			{Upstream: "orders", URL: "http://10.0.1.1", Clients: clients[look], Since: now.Add(-time.Minute)},
		}
	})
	if len(past) != 1 || !strings.Contains(past[0].What, "500 clients") {
		t.Errorf("got %+v, want one finding with 500 clients", past)
	}
}
