package limits

import (
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/meshgw/meshgw/quota"
)

// The engine's monthly records are hints for the next home of a key. They include open requests and last only for
// seconds, so they stay out of the State.

const (
	hintDatagramSize = 1200 // a datagram is full from this size
	maxHintDatagrams = 32   // for each node, at once; the ledger makes up for further hints within seconds
)

// sendHints sends the hints among records to all live nodes, and returns the other records.
func (l *Limiter) sendHints(records []quota.Record) (lasting []quota.Record) {
	var datagrams [][]byte
	for _, r := range records {
		if !r.Monthly {
			lasting = append(lasting, r)
			continue
		}
		if len(datagrams) == 0 || len(datagrams[len(datagrams)-1]) >= hintDatagramSize {
			datagrams = append(datagrams, nil)
		}
		last := len(datagrams) - 1
		datagrams[last] = protowire.AppendBytes(datagrams[last], r.Append(nil))
	}
	for _, data := range datagrams[:min(len(datagrams), maxHintDatagrams)] {
		for _, peer := range l.mesh.Peers() {
			if peer.IsAlive && !peer.IsOlder {
				l.sendToService(hintService, peer.ID, data)
			}
		}
	}
	return lasting
}

func (l *Limiter) receiveHints(now time.Duration, data []byte) {
	for len(data) > 0 {
		var r quota.Record
		encoded, size := protowire.ConsumeBytes(data)
		if size < 0 || r.UnmarshalBinary(encoded) != nil || !isMonthlyCount(&r) {
			l.malformed.Add(1)
			return
		}
		l.engine.MergeRecord(now, l.state.now(), r)
		data = data[size:]
	}
}
