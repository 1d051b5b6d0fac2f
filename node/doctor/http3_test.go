package doctor_test

import (
	"strings"
	"testing"

	"github.com/meshgw/meshgw/node/doctor"
)

func TestProblemsOfUDPPortsAreReported(t *testing.T) {
	r := well()
	r.Answers[0].HTTP3 = &doctor.HTTP3{ReceiveBuffer: 416 << 10}
	r.Answers[1].HTTP3 = &doctor.HTTP3{ReceiveBuffer: 14 << 20}
	r.Answers[2].HTTP3 = &doctor.HTTP3{Closed: []string{"listener shop does not serve HTTP/3: address already in use"}}
	load := diagnose(r).Checks[3]
	if len(load.Notes) != 1 || !strings.HasPrefix(load.Notes[0].What, "eu-1: the UDP receive buffer is smaller than 7 MiB") {
		t.Errorf("got the notes %+v", load.Notes)
	}
	if len(load.Findings) != 1 || !strings.HasPrefix(load.Findings[0].What, "us-1: listener shop does not serve HTTP/3") {
		t.Errorf("got the findings %+v", load.Findings)
	}
}
