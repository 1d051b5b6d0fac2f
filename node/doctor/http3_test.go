package doctor_test

import (
	"strings"
	"testing"

	"github.com/meshgw/meshgw/node/listeners"
)

func TestProblemsOfUDPPortsAreReported(t *testing.T) {
	r := well()
	r.Answers[0].Findings = listeners.UDPPorts{ReceiveBuffer: 416 << 10}.Findings()
	r.Answers[1].Findings = listeners.UDPPorts{ReceiveBuffer: 14 << 20}.Findings()
	r.Answers[2].Findings = listeners.UDPPorts{Closed: []string{"listener shop does not serve HTTP/3: address already in use"}}.Findings()
	load := diagnose(r).Checks[3]
	if len(load.Notes) != 1 || !strings.HasPrefix(load.Notes[0].What, "eu-1: the UDP receive buffer is smaller than 7 MiB") {
		t.Errorf("got the notes %+v", load.Notes)
	}
	if len(load.Findings) != 1 || !strings.HasPrefix(load.Findings[0].What, "us-1: listener shop does not serve HTTP/3") {
		t.Errorf("got the findings %+v", load.Findings)
	}
}
