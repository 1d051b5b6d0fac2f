package filesync

import (
	"bytes"
	"encoding/json"
	"slices"

	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/routefile"
)

// AuthorPrefix begins the author of the edits that come from a route file.
const AuthorPrefix = "file "

// Author returns the author of the edits that come from the route file at path.
func Author(path string) string { return AuthorPrefix + path }

// Record is the content of the route file when it was last applied. The zero value means that no file was ever
// applied. Copies share their slices, so the functions of this package never modify a record.
type Record struct {
	Path   string `json:"path"`
	SHA256 string `json:"sha256"` // the checksum of the file and its includes

	// Files and Objects are missing if an early release wrote the record.
	Files   []string `json:"files,omitempty"`
	Objects []Object `json:"objects,omitempty"`

	// Unmatched has the include patterns that matched no file.
	Unmatched []string `json:"unmatched,omitempty"`

	Tried *TriedChange `json:"tried,omitempty"` // the change that is on trial, if any

	Waiting []WaitingTenant `json:"waiting,omitempty"`

	// Alone is the changeset, as VERSION@NODE, that was made from the file without contact to
	// other nodes. An older edit of the mesh may have a higher version and win.
	Alone string `json:"alone,omitempty"`

	// Restored is written by "meshgw backup restore". The table then counts as that of a mesh which this node has joined.
	Restored bool `json:"restored,omitempty"`

	Released bool          `json:"released,omitempty"` // the node has run without a route file since
	Earlier  []EarlierFile `json:"earlier,omitempty"`  // files of earlier starts whose objects are still in the table
}

// Object is an object of the route file.
type Object struct {
	ID     string          `json:"id"`             // kind/name
	File   string          `json:"file,omitempty"` // the file that contained it
	Data   json.RawMessage `json:"data"`
	Hidden bool            `json:"hidden,omitempty"` // not applied, because the mesh already had a table

	// Awaits has the include patterns that matched no file when File disappeared. The object is kept until they
	// match a file or are removed.
	Awaits []string `json:"awaits,omitempty"`
}

// ObjectsOf returns the objects of a file in the form that is compared.
func ObjectsOf(file *routefile.File) []Object {
	from := file.Origins()
	all := []Object{}
	objects := file.Spec.Objects()
	for o := range objects.All {
		if data, err := json.Marshal(o); err == nil { // the edit reports the error
			all = append(all, Object{ID: o.ID().String(), File: from[o.ID()], Data: data})
		}
	}
	return all
}

// replacing returns the record after a part of a change has written and removed these objects.
func (r Record) replacing(written []Object, removed []string) Record {
	if len(written)+len(removed) == 0 {
		return r
	}
	isApplied := idsOf(written)
	for _, id := range removed {
		isApplied[id] = true
	}
	r.Objects = slices.DeleteFunc(slices.Clone(r.Objects), func(o Object) bool { return isApplied[o.ID] })
	r.Objects = append(r.Objects, written...)
	r.SHA256 = "" // the file has to be compared again
	return r
}

func (o Object) id() routetable.ID { return routetable.ParseID(o.ID) }

// tenant returns nil if the object is no tenant.
func (o Object) tenant() *routetable.Tenant { return routetable.ParseTenant(o.id().Kind, o.Data) }

// hasContentOf reports whether two versions of an object are the same. Different releases may encode it differently.
func (o Object) hasContentOf(other Object) bool {
	if bytes.Equal(o.Data, other.Data) {
		return true
	}
	data := o.reencoded()
	return data != nil && bytes.Equal(data, other.reencoded())
}

// reencoded returns the object as this release encodes it, or nil if it cannot be decoded.
func (o Object) reencoded() []byte {
	decoded := routetable.NewObject(o.id().Kind)
	if decoded == nil || json.Unmarshal(o.Data, decoded) != nil {
		return nil
	}
	data, _ := json.Marshal(decoded) // it was decoded from JSON
	return data
}

func idsOf(objects []Object) map[string]bool {
	ids := make(map[string]bool, len(objects))
	for _, o := range objects {
		ids[o.ID] = true
	}
	return ids
}

func byID(objects []Object) map[string]Object {
	all := make(map[string]Object, len(objects))
	for _, o := range objects {
		all[o.ID] = o
	}
	return all
}
