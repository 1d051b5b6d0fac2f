package replica

import (
	"bytes"
	"cmp"
	"crypto/sha256"

	"github.com/meshgw/meshgw/internal/state/crdt"
	"github.com/meshgw/meshgw/routetable"
)

// entry is the latest write of an object. It is immutable.
type entry struct {
	routetable.ID
	stamp    crdt.Stamp // the changeset that wrote it
	replaced crdt.Stamp // the entry that the author replaced; zero if there was none
	source   string     // the file that owns the object; empty if none does
	data     []byte     // see routetable.StoredJSON; nil for a tombstone
	unknown  []byte     // fields that version 0.3.0 does not know, forwarded unchanged; see writtenAt

	object routetable.Object // nil if this version cannot parse data
	fault  string            // why the object is not served; empty if it is

	refusing  *routetable.Route // served instead of a route with a fault
	bare      *routetable.Team  // served instead of a team's declaration with a fault
	isUnclear bool              // the object has a fault, and this version does not know which requests it is for
	sum       [sha256.Size]byte
}

func (e *entry) deleted() bool { return e.data == nil }

// newer reports whether e wins over o. All nodes decide the same. Two entries with the same
// stamp and different content exist only if a node has lost its disk; then the hash
// decides.
func (e *entry) newer(o *entry) bool {
	return cmp.Or(e.stamp.Compare(o.stamp), bytes.Compare(e.sum[:], o.sum[:])) > 0
}

// sameAs reports whether e is the same as o with this data.
func (e *entry) sameAs(o *entry, data []byte) bool {
	return e.stamp == o.stamp &&
		e.replaced == o.replaced &&
		e.source == o.source &&
		e.deleted() == (data == nil) &&
		bytes.Equal(e.data, data) &&
		bytes.Equal(e.unknown, o.unknown)
}

// decode computes the hash, parses the object and validates it.
func (e *entry) decode(objects *objectReader) {
	content := routetable.AppendContent(make([]byte, 0, 512), e.Kind, e.Name, e.data)
	content = routetable.AppendContent(content, e.source, e.replaced.String(), e.unknown)
	if e.deleted() {
		content = append(content, 1)
	}
	e.sum = sha256.Sum256(content)
	if e.deleted() {
		return
	}
	object, err := objects.read(e.Kind, e.data)
	switch {
	case err != nil:
		e.fault = "not supported by this version: " + err.Error()
	case object.ID().Name != e.Name:
		e.fault = "its data has another name: " + object.ID().Name
	default:
		e.object = object
		if errs := routetable.ValidateObject(object).Errors(); len(errs) > 0 {
			e.fault = errs[0].Error()
		}
	}
	if e.fault != "" && e.Kind == routetable.KindRoute {
		e.refusing, err = routetable.RefusingRoute(e.data)
		e.isUnclear = err != nil
		if err == nil && e.refusing.Name != e.Name {
			e.refusing = nil // it is damaged
		}
	}
	if e.fault != "" && e.Kind == routetable.KindTeam {
		e.bare, err = routetable.BareTeam(e.data)
		e.isUnclear = err != nil
		if err == nil && e.bare.Name != e.Name {
			e.bare = nil // it is damaged
		}
	}
}
