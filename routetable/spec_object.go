package routetable

import (
	"cmp"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/internal/state/crdt"
)

// The kinds of objects, in the order of a route file.
const (
	KindUpstream = "upstream"
	KindRoute    = "route"
	KindLimit    = "limit"
	KindTenant   = "tenant"
	KindAccess   = "access"
	KindListener = "listener"
	KindSetting  = "setting" // of the whole table
)

// settingTrial is the name of the only setting.
const settingTrial = "trial"

// Kinds returns the kinds of objects, in the order of a route file.
func Kinds() []string {
	return []string{KindUpstream, KindRoute, KindLimit, KindTenant, KindAccess, KindListener, KindSetting}
}

// ID is the kind and name of an object.
type ID struct{ Kind, Name string }

// ParseID parses KIND/NAME, as String writes it. It does not check whether the kind exists.
func ParseID(text string) ID {
	kind, name, _ := strings.Cut(text, "/")
	return ID{kind, name}
}

// String returns KIND/NAME.
func (id ID) String() string { return id.Kind + "/" + id.Name }

// Compare orders by kind, then name.
func (id ID) Compare(o ID) int {
	return cmp.Or(strings.Compare(id.Kind, o.Kind), strings.Compare(id.Name, o.Name))
}

// Object is an *Upstream, *Route, *Limit, *Tenant, *Access, *Listener or *Trial.
type Object interface {
	ID() ID
}

// NewObject returns an empty object of this kind, or nil if the kind is unknown.
func NewObject(kind string) Object {
	switch kind {
	case KindUpstream:
		return new(Upstream)
	case KindRoute:
		return new(Route)
	case KindLimit:
		return new(Limit)
	case KindTenant:
		return new(Tenant)
	case KindAccess:
		return new(Access)
	case KindListener:
		return new(Listener)
	case KindSetting:
		return new(Trial)
	}
	return nil
}

// ID implements Object.
func (u *Upstream) ID() ID { return ID{KindUpstream, u.Name} }

// ID implements Object.
func (r *Route) ID() ID { return ID{KindRoute, r.Name} }

// ID implements Object.
func (l *Limit) ID() ID { return ID{KindLimit, l.Name} }

// ID implements Object.
func (t *Tenant) ID() ID { return ID{KindTenant, t.Name} }

// ID implements Object.
func (a *Access) ID() ID { return ID{KindAccess, a.Name} }

// ID implements Object.
func (l *Listener) ID() ID { return ID{KindListener, l.Name} }

// ID implements Object.
func (t *Trial) ID() ID { return ID{KindSetting, settingTrial} }

// object is a pointer to an object type.
type object[T any] interface {
	*T
	Object
}

// Objects holds the objects of a table by kind.
type Objects struct {
	Upstreams []*Upstream
	Routes    []*Route
	Stamps    []crdt.Stamp // the changeset that wrote each of Routes; nil if unknown
	Limits    []*Limit
	Tenants   []*Tenant
	Access    []*Access
	Listeners []*Listener
	Trial     *Trial // nil = none

	// ProgramOf returns the name of the program that owns an object, or "" if no program does. If it
	// is nil, no object belongs to a program.
	ProgramOf func(ID) string

	// Yield is called between the steps of validating or compiling the objects, so that other goroutines can go first.
	// It may be nil.
	Yield func()
}

func (os *Objects) step() {
	if os.Yield != nil {
		os.Yield()
	}
}

// Add appends o to the list of its kind.
func (os *Objects) Add(o Object) {
	switch o := o.(type) {
	case *Upstream:
		os.Upstreams = append(os.Upstreams, o)
	case *Route:
		os.Routes = append(os.Routes, o)
	case *Limit:
		os.Limits = append(os.Limits, o)
	case *Tenant:
		os.Tenants = append(os.Tenants, o)
	case *Access:
		os.Access = append(os.Access, o)
	case *Listener:
		os.Listeners = append(os.Listeners, o)
	case *Trial:
		os.Trial = o
	}
}

// All yields every object, in the order of Kinds.
func (os *Objects) All(yield func(Object) bool) {
	_ = each(os.Upstreams, yield) &&
		each(os.Routes, yield) &&
		each(os.Limits, yield) &&
		each(os.Tenants, yield) &&
		each(os.Access, yield) &&
		each(os.Listeners, yield) &&
		(os.Trial == nil || yield(os.Trial))
}

func each[P Object](list []P, yield func(Object) bool) bool {
	return !slices.ContainsFunc(list, func(p P) bool { return !yield(p) })
}

// Objects returns pointers to the objects of s.
func (s *Spec) Objects() Objects {
	return Objects{
		Upstreams: pointers[Upstream](s.Upstreams),
		Routes:    pointers[Route](s.Routes),
		Limits:    pointers[Limit](s.Limits),
		Tenants:   pointers[Tenant](s.Tenants),
		Access:    pointers[Access](s.Access),
		Listeners: pointers[Listener](s.Listeners),
		Trial:     s.Trial,
	}
}

func pointers[T any, P object[T]](objects []T) []P {
	out := make([]P, len(objects))
	for i := range objects {
		out[i] = &objects[i]
	}
	return out
}

// Add appends a copy of o to the list of its kind.
func (s *Spec) Add(o Object) {
	switch o := o.(type) {
	case *Upstream:
		s.Upstreams = append(s.Upstreams, *o)
	case *Route:
		s.Routes = append(s.Routes, *o)
	case *Limit:
		s.Limits = append(s.Limits, *o)
	case *Tenant:
		s.Tenants = append(s.Tenants, *o)
	case *Access:
		s.Access = append(s.Access, *o)
	case *Listener:
		s.Listeners = append(s.Listeners, *o)
	case *Trial:
		s.Trial = new(*o)
	}
}

// sorted returns the objects of s that are not in bad, each kind sorted by name and without
// duplicates.
func (s *Spec) sorted(bad map[ID]bool) Objects {
	all := Objects{
		Upstreams: byName[Upstream](s.Upstreams, bad),
		Routes:    byName[Route](s.Routes, bad),
		Limits:    byName[Limit](s.Limits, bad),
		Tenants:   byName[Tenant](s.Tenants, bad),
		Access:    byName[Access](s.Access, bad),
		Listeners: byName[Listener](s.Listeners, bad),
	}
	if s.Trial != nil && !bad[s.Trial.ID()] {
		all.Trial = s.Trial
	}
	return all
}

// byName returns pointers to the objects that are not in bad, sorted by name. Of duplicates
// it returns the first.
func byName[T any, P object[T]](objects []T, bad map[ID]bool) []P {
	out := slices.DeleteFunc(pointers[T, P](objects), func(p P) bool { return bad[p.ID()] })
	slices.SortStableFunc(out, func(a, b P) int { return strings.Compare(a.ID().Name, b.ID().Name) })
	return slices.CompactFunc(out, func(a, b P) bool { return a.ID() == b.ID() })
}
