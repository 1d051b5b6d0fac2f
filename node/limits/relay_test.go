package limits

import (
	"bytes"
	"testing"
	"time"

	"github.com/meshgw/meshgw/quota"
	"github.com/meshgw/meshgw/quota/wire"
)

const (
	eu1 quota.NodeID = iota + 1
	eu2
	us1
	us2
	ap1
)

// threeRegions delivers datagrams at once, except between eu and ap.
type threeRegions struct {
	now      time.Duration
	peers    []relayPeer // as eu1 sees them
	routers  map[quota.NodeID]*relayRouter
	received map[quota.NodeID]string
	sent     int
}

func newThreeRegions(t *testing.T) *threeRegions {
	t.Helper()
	regions := map[quota.NodeID]string{eu1: "eu", eu2: "eu", us1: "us", us2: "us", ap1: "ap"}
	n := &threeRegions{routers: map[quota.NodeID]*relayRouter{}, received: map[quota.NodeID]string{}}
	for id, region := range regions {
		n.routers[id] = newRelayRouter(id, func(to quota.NodeID, datagram []byte) {
			n.sent++
			if link := region + regions[to]; link == "euap" || link == "apeu" || n.routers[to] == nil {
				return
			}
			data, err := n.routers[to].Receive(n.now, bytes.Clone(datagram))
			if err != nil {
				t.Error(err)
			}
			n.received[to] += string(data)
		})
		if id != eu1 {
			n.peers = append(n.peers, relayPeer{ID: id, Region: region, CutOff: id == ap1})
		}
	}
	return n
}

// pass lets eu1 probe for some time, and reports whether it has had a path to ap1 after every step.
func (n *threeRegions) pass(d time.Duration) (hadPath bool) {
	hadPath = true
	for end := n.now + d; n.now < end; {
		n.now += 250 * time.Millisecond
		n.routers[eu1].Probe(n.now, "eu", n.peers)
		hadPath = hadPath && n.routers[eu1].Reaches(n.now, ap1)
	}
	return hadPath
}

func TestBothEndsUseThePathThatOneEndHasFound(t *testing.T) {
	n := newThreeRegions(t)
	n.pass(time.Second)
	n.routers[eu1].Send(n.now, ap1, []byte("report"))
	n.routers[ap1].Send(n.now, eu1, []byte("grant"))
	if n.received[ap1] != "report" || n.received[eu1] != "grant" || n.received[us1]+n.received[us2] != "" {
		t.Errorf("the nodes have received %v", n.received)
	}
}

func TestAPathSurvivesTheLossOfOneRelayAndEndsWithTheLast(t *testing.T) {
	for _, lost := range []quota.NodeID{us1, us2} {
		n := newThreeRegions(t)
		n.pass(time.Second)
		delete(n.routers, lost)
		if !n.pass(10 * time.Second) {
			t.Errorf("the path was interrupted by the loss of node %d", lost)
		}
		delete(n.routers, us1)
		delete(n.routers, us2)
		n.pass(pathLifetime)
		if n.routers[eu1].Send(n.now, ap1, []byte("report")) {
			t.Error("a path is used although no relay is left")
		}
	}
}

func TestNothingIsSentOnceTheLinkWorksAgain(t *testing.T) {
	n := newThreeRegions(t)
	n.pass(time.Second)
	for i := range n.peers {
		n.peers[i].CutOff = false
	}
	n.sent = 0
	n.pass(pathLifetime)
	if n.routers[eu1].Send(n.now, ap1, nil) || n.routers[ap1].Send(n.now, eu1, nil) || n.sent > 0 {
		t.Errorf("%d datagrams were sent", n.sent)
	}
}

func TestTheLargestDatagramOfTheLimiterCanBeRelayed(t *testing.T) {
	const gossipMaxDatagram = 1400 // this package must not import gossip
	if size := headerSize + wire.MaxDatagram; size > gossipMaxDatagram {
		t.Errorf("it has %d bytes", size)
	}
}

func TestInvalidDatagramsAreRejected(t *testing.T) {
	probe := header{kind: kindProbe, from: ap1, via: us1, to: eu1}.append(nil)
	unknownKind := header{kind: kindAnswer + 1, from: ap1, via: us1, to: eu1}.append(nil)
	for _, datagram := range [][]byte{nil, probe[:headerSize-1], unknownKind} {
		n := newThreeRegions(t)
		if _, err := n.routers[eu1].Receive(0, datagram); err == nil || n.sent > 0 {
			t.Errorf("%x: the error is %v, and %d datagrams were sent", datagram, err, n.sent)
		}
	}
}
