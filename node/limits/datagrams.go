package limits

import (
	"time"

	"github.com/meshgw/meshgw/quota"
)

// A service says for which part of the Limiter a datagram is meant, because the datagram itself does not.
type service string

// Other nodes know these names, so they cannot change.
const (
	meshService   service = "" // Mesh.Send and Limiter.Receive
	regionService service = "limits-region"
	relayService  service = "limits-relay"
	hintService   service = "limits-hints"
)

type datagram struct {
	service service
	data    []byte
}

// Receive accepts a datagram that another node has passed to Mesh.Send.
func (l *Limiter) Receive(data []byte) { l.enqueue(datagram{meshService, data}) }

// Services returns the receivers of the Limiter's other datagrams, by the name of their gossip service.
func (l *Limiter) Services() map[string]func([]byte) {
	return map[string]func([]byte){
		string(regionService): func(data []byte) { l.enqueue(datagram{regionService, data}) },
		string(relayService):  func(data []byte) { l.enqueue(datagram{relayService, data}) },
		string(hintService):   func(data []byte) { l.enqueue(datagram{hintService, data}) },
	}
}

func (l *Limiter) enqueue(d datagram) {
	select {
	case l.inbox <- d:
	default:
		l.dropped.Add(1)
	}
}

// receive processes a datagram. The engines count the invalid datagrams that they get.
func (l *Limiter) receive(now time.Duration, d datagram) {
	switch d.service {
	case meshService:
		_ = l.engine.Receive(now, d.data)
	case regionService:
		_ = l.regional.Receive(now, d.data)
	case hintService:
		l.receiveHints(now, d.data)
	case relayService:
		if data, err := l.router.Receive(now, d.data); err != nil {
			l.malformed.Add(1)
		} else if len(data) > 0 {
			_ = l.engine.Receive(now, data)
		}
	}
}

// sendInMesh sends a datagram of the mesh's engine, through a third region if the direct link is broken.
func (l *Limiter) sendInMesh(now time.Duration, d quota.Datagram) {
	if l.router.Send(now, d.To, d.Data) {
		return
	}
	if name := l.nameOf(d.To); name != "" {
		l.mesh.Send(name, d.Data)
	}
}

func (l *Limiter) sendToService(s service, to quota.NodeID, data []byte) {
	if name := l.nameOf(to); name != "" {
		l.mesh.SendToService(name, string(s), data)
	}
}
