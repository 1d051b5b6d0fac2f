package filesync

import (
	"slices"

	"github.com/meshgw/meshgw/routetable"
)

// EarlierFile is a route file, or --upstream, with which this node was started before. Objects that
// only this file had are deleted once no other node watches it.
type EarlierFile struct {
	Path    string   `json:"path"`
	Objects []Object `json:"objects"`

	// Released means that the node has run without any route file since. The objects stay, because
	// they may be managed by other means now.
	Released bool `json:"released,omitempty"`
}

// CanReplaceEarlier reports whether the objects of an earlier file can be deleted now.
func (r Record) CanReplaceEarlier(table Table) bool {
	return slices.ContainsFunc(r.Earlier, table.mayReplace)
}

// WithoutFile returns the record of a node that runs without a route file.
func (r Record) WithoutFile() Record {
	if r.Path == "" || r.Released {
		return r
	}
	r.Released = true
	r.Earlier = slices.Clone(r.Earlier)
	for i := range r.Earlier {
		r.Earlier[i].Released = true
	}
	return r
}

// KeepShared limits what the edit deletes of earlier files to their routes. Other routes may use their other objects.
func (c *Change) KeepShared() {
	isReplaced := idsOf(c.Replaced)
	c.Edit.Remove = slices.DeleteFunc(c.Edit.Remove, func(id string) bool {
		return routetable.ParseID(id).Kind != routetable.KindRoute && isReplaced[id]
	})
}

// planEarlier decides about the objects that only earlier files had, and that no edit has changed since.
func (c *Change) planEarlier(table Table) {
	last := c.Before
	files := slices.Clone(last.Earlier)
	if last.Path != "" {
		files = append(files, EarlierFile{last.Path, last.Objects, last.Released})
	}
	isHere := idsOf(c.file.Objects)
	for _, e := range files {
		if e.Path == c.file.Path {
			continue
		}
		e.Objects = slices.DeleteFunc(slices.Clone(e.Objects), func(o Object) bool {
			return o.Hidden || isHere[o.ID] || !table.Holds(o)
		})
		switch {
		case len(e.Objects) == 0:
		case table.mayReplace(e):
			c.Replaced = append(c.Replaced, e.Objects...)
		default:
			c.After.Earlier = append(c.After.Earlier, e)
			if !slices.ContainsFunc(last.Earlier, func(known EarlierFile) bool { return known.Path == e.Path }) {
				c.Spared = append(c.Spared, e)
			}
		}
	}
	for _, o := range c.Replaced {
		c.Edit.Remove = append(c.Edit.Remove, o.ID)
	}
}

func (t Table) mayReplace(e EarlierFile) bool { return !e.Released && t.IsUnwatched(e.Path) }
