package replica

import (
	"github.com/meshgw/meshgw/internal/state/crdt"
	"github.com/meshgw/meshgw/internal/state/protofields"
)

type digest struct {
	versions map[string]uint64
	sum      []byte
	floor    crdt.Stamp
}

func (s *state) encodeDigest() []byte {
	sum := s.sum()
	b := appendVersions(messageHeader(), 2, s.versions)
	b = appendMessage(b, 3, sum[:shortSum])
	return appendStamp(b, 4, s.floor)
}

func readDigest(data []byte) (digest, error) {
	d := digest{versions: map[string]uint64{}}
	format := uint64(0)
	for f, err := range protofields.All(data) {
		if err != nil {
			return d, errTruncated(err)
		}
		switch f.Num {
		case 1:
			format = varint(f)
		case 2:
			err = readVersions(d.versions, f.Bytes)
		case 3:
			d.sum = f.Bytes
		case 4:
			err = readStamp(&d.floor, f.Bytes)
		}
		if err != nil {
			return d, err
		}
	}
	if format != wireFormat || len(d.sum) != shortSum {
		return d, wireErrorf("format", "digest of format %d", format)
	}
	return d, nil
}
