package roster

import (
	"fmt"

	"github.com/meshgw/meshgw/internal/state/crdt"
	"github.com/meshgw/meshgw/internal/state/protofields"
)

// A Node is encoded as a protobuf message of scalars. This list has the fields in the
// order of their numbers. A number is never reused. Fields of newer versions are skipped
// here and forwarded unchanged.
func (n *Report) fields() protofields.Message {
	return protofields.Message{
		1:  &n.Name,
		2:  &n.Incarnation,
		3:  &n.Region,
		4:  &n.Zone,
		5:  &n.Weight,
		6:  &n.Build,
		7:  &n.StartedAt,
		8:  (*string)(&n.Phase),
		9:  &n.Listen.HTTP,
		10: &n.Listen.HTTPS,
		11: &n.Listen.Mesh,
		12: &n.Listen.Admin,
		13: &n.Listen.Gossip,
		14: &n.Listen.RPC,
		15: &n.Load.CPU,
		16: &n.Load.Inflight,
		17: &n.Load.RequestsPerSecond,
		18: &n.Routes.Version,
		19: &n.Routes.Digest,
		20: &n.Routes.AppliedAt,
		21: &n.Routes.Held,
		22: &n.Routes.HeldReason,
		23: &n.Routes.Refused,
		24: &n.Load.Descriptors,
		25: &n.Listeners,
		26: &n.Routes.Brings,
		27: &n.Routes.File,
		28: &n.Authority,
		29: &n.Routes.SetAside,
		31: &n.Capability,
		32: &n.PublicAddresses,
		33: &n.DNSZone,
		34: &n.Listen.DNS,
		35: &n.HasEnvoys,
	}
}

// maxReport limits an encoded report in bytes, for its sender and its receivers.
const maxReport = 4096

// encode encodes a report that every node accepts: the longest texts are cut until it is
// short enough, and invalid numbers are left out.
func encode(n Report) []byte {
	for most := maxReport; ; most /= 2 {
		if b := n.append(most); len(b) <= maxReport {
			return b
		}
	}
}

func (n Report) append(most int) []byte { return appendFutureField(n.fields().Append(nil, most)) }

func decode(id string, b []byte) (Report, error) {
	n := Report{ID: id}
	fields := n.fields()
	for f, err := range protofields.All(b) {
		if err == nil {
			err = fields.Set(f, maxReport)
		}
		if err != nil {
			return Report{}, fmt.Errorf("%w: %w", crdt.ErrMalformed, err)
		}
		n.setFutureField(f.Num)
	}
	return n, nil
}
