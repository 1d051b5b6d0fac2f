package routetable

import (
	"cmp"
	_ "embed" // for the schema
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/meshgw/meshgw/internal/state/crdt"
	"github.com/meshgw/meshgw/internal/text/values"
	"github.com/meshgw/meshgw/routetable/canonical"
	"github.com/meshgw/meshgw/routetable/check"
)

// The objects of a route file as plain data. JSON tags are the keys of the file, in YAML
// too. Absent fields are zero: Compile applies the defaults, so that they are neither
// stored nor sent to other nodes. A key without omitempty is required, unless the file has
// the key in its tag "or".
//
// Users read the comments of these types: they become the reference in docs/reference and the
// hover text in editors. Write them as whole sentences about the keys of the file. A field's
// comment can end with the sentences "Allowed: ..." and "Default: ...", in this order, which
// become columns of the reference. Each block also needs an example in testdata/examples.
//
// The types are in files named after their subjects, such as route.go. Add a new file
// to specFiles in object_features_test.go.

// Spec is the content of a route file.
type Spec struct {
	// The services that routes send requests to.
	Upstreams []Upstream `json:"upstreams,omitempty"`

	// The routes, which match requests and say what happens to them. Their order does not matter.
	Routes []Route `json:"routes,omitempty"`

	// The rate limits and concurrency limits that routes can refer to.
	Limits []Limit `json:"limits,omitempty"`

	// The customers or applications that call your API, each with its credentials and limits.
	Tenants []Tenant `json:"tenants,omitempty"`

	// The IP allow lists and deny lists that apply to all routes.
	Access []Access `json:"access,omitempty"`

	// The ports that nodes open in addition to the ports in their settings.
	Listeners []Listener `json:"listeners,omitempty"`

	// Rolls out every change of the route table as a canary.
	// Default: changes go live at once.
	Trial *Trial `json:"trial,omitempty"`

	// The controllers that own objects of this file. `meshgw routes get --owners` writes this list for a backup.
	Owners []Owner `json:"owners,omitempty"`

	// The teams that deploy their own routes, each with its hosts and paths.
	Teams []Team `json:"teams,omitempty"`
}

// Owner lists the objects of a route file that belong to one controller. Applying the file gives these objects to that
// controller, as if it had written them with `--source`.
type Owner struct {
	// The name of the controller, as in `--source`.
	Source string `json:"source"`

	// The objects, each as `KIND/NAME`. They must be in the route file.
	Objects []string `json:"objects"`
}

// Trial rolls out every change of the route table as a canary. A share of the clients gets the change first, and the
// change is rolled back if it does worse than the current route table.
type Trial struct {
	// The share of the clients that gets a change first.
	// Allowed: more than `0%`, up to `50%`.
	Share Share `json:"share"`

	// How long the canary runs before all clients get the change.
	// Allowed: up to `720h`.
	// Default: `10m`.
	For Duration `json:"for,omitempty"`

	// What identifies a client. With `request`, each request is assigned separately.
	// Allowed: `client_ip`, `tenant`, `header:NAME` or `request`.
	// Default: `client_ip`, or `request` while there are too few clients to compare.
	By string `json:"by,omitempty"`
}

// The kinds of objects, in the order of a route file.
const (
	KindUpstream = "upstream"
	KindRoute    = "route"
	KindLimit    = "limit"
	KindTenant   = "tenant"
	KindAccess   = "access"
	KindListener = "listener"
	KindTeam     = "team"
	KindSetting  = "setting" // of the whole table
)

// settingTrial is the name of the only setting.
const settingTrial = "trial"

// Kinds returns the kinds of objects, in the order of a route file.
func Kinds() []string {
	return []string{KindUpstream, KindRoute, KindLimit, KindTenant, KindAccess, KindListener, KindTeam, KindSetting}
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

// Object is an *Upstream, *Route, *Limit, *Tenant, *Access, *Listener, *Team or *Trial.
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
	case KindTeam:
		return new(Team)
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
func (t *Team) ID() ID { return ID{KindTeam, t.Name} }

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
	Teams     []*Team
	Trial     *Trial // nil = none

	// ProgramOf returns the name of the program that owns an object, or "" if no program does. If it
	// is nil, no object belongs to a program.
	ProgramOf func(ID) string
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
	case *Team:
		os.Teams = append(os.Teams, o)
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
		each(os.Teams, yield) &&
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
		Teams:     pointers[Team](s.Teams),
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
	case *Team:
		s.Teams = append(s.Teams, *o)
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
		Teams:     byName[Team](s.Teams, bad),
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

// Duration is a duration such as 500ms, 30s, 5m or 1d. 0 needs no unit.
type Duration time.Duration

// Bytes is a size such as 512, 64KiB or 10MB.
type Bytes int64

// Rate is a number of events per second, minute, hour, day or calendar month: 100/s, 10/m, 5/h, 1/d, 1000/month.
type Rate struct {
	N   int64
	Per time.Duration
}

const day = 24 * time.Hour

// String returns the shortest form, such as 5m instead of 5m0s.
func (d Duration) String() string { return values.Duration(d).String() }

// MarshalText returns the same as String.
func (d Duration) MarshalText() ([]byte, error) { return values.Duration(d).MarshalText() }

// UnmarshalText parses the syntax of time.ParseDuration, and days. A negative duration is an error.
func (d *Duration) UnmarshalText(text []byte) error { return (*values.Duration)(d).UnmarshalText(text) }

// UnmarshalJSON parses a string, or the number 0.
func (d *Duration) UnmarshalJSON(data []byte) error { return (*values.Duration)(d).UnmarshalJSON(data) }

// MarshalText uses the largest unit that gives a whole number.
func (b Bytes) MarshalText() ([]byte, error) { return values.Bytes(b).MarshalText() }

// UnmarshalText parses a number of bytes, or a number with a unit such as MiB or MB.
func (b *Bytes) UnmarshalText(text []byte) error { return (*values.Bytes)(b).UnmarshalText(text) }

// UnmarshalJSON parses a string, or a number of bytes.
func (b *Bytes) UnmarshalJSON(data []byte) error { return (*values.Bytes)(b).UnmarshalJSON(data) }

// String returns r in the syntax of a route file.
func (r Rate) String() string {
	unit := "s"
	switch r.Per {
	case time.Minute:
		unit = "m"
	case time.Hour:
		unit = "h"
	case day:
		unit = "d"
	case Month:
		unit = "month"
	}
	return strconv.FormatInt(r.N, 10) + "/" + unit
}

// MarshalText returns the same as String.
func (r Rate) MarshalText() ([]byte, error) { return []byte(r.String()), nil }

// UnmarshalText parses N/s, N/m, N/h, N/d or N/month. A negative N is an error.
func (r *Rate) UnmarshalText(text []byte) error {
	number, unit, _ := strings.Cut(string(text), "/")
	n, err := strconv.ParseInt(number, 10, 64)
	units := map[string]time.Duration{"s": time.Second, "m": time.Minute, "h": time.Hour, "d": day, "month": Month}
	per, known := units[unit]
	if err != nil || !known || n < 0 {
		return fmt.Errorf("expected a rate such as 100/s, 10/m, 5/h, 1/d or 1000/month")
	}
	*r = Rate{N: n, Per: per}
	return nil
}

// The keywords of a route file. Each function returns the meaning of a keyword and whether
// it is known. An empty keyword means the default.

const (
	balanceKeywords  = "least_request, round_robin, random, consistent_hash or ewma"
	retryKeywords    = "connect_failure, reset, stalled, 409, 429, 500, 502, 503, 504 or 5xx"
	priorityKeywords = "critical, high, normal or low"
	limitKeyKeywords = "tenant, client_ip, header:NAME, claim:NAME, route or none"
	claimKey         = "claim:"
	maxLimitWait     = 500 * time.Millisecond
	maxQueueWait     = time.Minute // for limits of concurrency alone
)

func upstreamProtocol(keyword string) (Protocol, bool) {
	return constantOf(keyword, HTTP1, "http1", "h2c", "h2", protocolTCP)
}

func balancePolicy(keyword string) (BalancePolicy, bool) {
	return constantOf(keyword, LeastRequest, "least_request", "round_robin", "random", "consistent_hash", "ewma")
}

func priority(keyword string) (Priority, bool) {
	return constantOf(keyword, Normal, "critical", "high", "normal", "low")
}

// constantOf returns the constant of a keyword. keywords are in the order of the constants.
func constantOf[T ~uint8](keyword string, byDefault T, keywords ...string) (T, bool) {
	i := slices.Index(keywords, keyword)
	if i < 0 {
		return byDefault, keyword == ""
	}
	return T(i), true
}

func retryOn(keyword string) (RetryOn, bool) {
	if keyword == "5xx" {
		return Retry500 | Retry502 | Retry503 | Retry504 | RetryOther5xx, true
	}
	i := slices.Index(
		[]string{"connect_failure", "reset", "stalled", "500", "502", "503", "504", "429", "409"},
		keyword,
	)
	if i < 0 {
		return 0, false
	}
	return 1 << i, true
}

// keyPart parses one element of a limit's key, except none.
func keyPart(keyword string) (KeyPart, bool) {
	if name, ok := strings.CutPrefix(keyword, "header:"); ok {
		return KeyPart{Kind: KeyHeader, Header: strings.ToLower(name)}, check.IsToken(name)
	}
	if name, ok := strings.CutPrefix(keyword, claimKey); ok {
		return KeyPart{Kind: KeyClaim, Claim: name}, isClaimName(name)
	}
	switch keyword {
	case "tenant":
		return KeyPart{Kind: KeyTenant}, true
	case "client_ip":
		return KeyPart{Kind: KeyClientIP}, true
	case "route":
		return KeyPart{Kind: KeyRoute}, true
	}
	return KeyPart{}, false
}

// limitWait parses the time for which a request may wait for a limit.
func limitWait(keyword string) (wait time.Duration, auto, ok bool) {
	if keyword == "" || keyword == "auto" {
		return 0, true, true
	}
	d, err := time.ParseDuration(keyword)
	return d, false, err == nil && d >= 0 && d <= maxQueueWait
}

// IsName reports whether s is valid as the name of an object. Names need no escaping in
// URLs, metric labels and logs.
func IsName(s string) bool {
	for i := range len(s) {
		if c := s[i]; !canonical.IsLetterOrDigit(c) && (i == 0 || strings.IndexByte("._-", c) < 0) {
			return false
		}
	}
	return s != "" && len(s) <= MaxName
}

// Method returns the key of the method of authentication, such as jwt. It returns "" if no method is set.
func (a *Auth) Method() string { return firstSet(a.methods()) }

// ClientSecret returns the client_secret of the methods login and introspect, which may be secret:NAME. It returns
// "" for other methods.
func (a *Auth) ClientSecret() string {
	switch {
	case a.Login != nil:
		return a.Login.ClientSecret
	case a.Introspect != nil:
		return a.Introspect.ClientSecret
	}
	return ""
}

// ProviderCA returns the ca of the methods jwt, login and introspect, which is a file or secret:NAME. It returns ""
// for other methods.
func (a *Auth) ProviderCA() string {
	switch {
	case a.JWT != nil:
		return a.JWT.CA
	case a.Login != nil:
		return a.Login.CA
	case a.Introspect != nil:
		return a.Introspect.CA
	}
	return ""
}

// methods returns a choice for each method of authentication.
func (a *Auth) methods() []choice {
	return authFeatures.appendAll([]choice{
		{"jwt", a.JWT != nil},
		{"api_key", a.APIKey != nil},
		{"basic", a.Basic != nil},
		{"mtls", a.MTLS != nil},
		{"forward", a.Forward != nil},
	}, a)
}

// FeatureAction returns the key of the feature that answers the route's requests, such as files. It returns "" if
// the route has another action.
func (r *Route) FeatureAction() string { return firstSet(routeFeatures.appendActions(nil, r)) }

func firstSet(choices []choice) string {
	if i := slices.IndexFunc(choices, func(c choice) bool { return c.isSet }); i >= 0 {
		return choices[i].name
	}
	return ""
}

//go:embed schema.json
var schemaJSON string

// Schema returns the JSON Schema (draft 2020-12) of route files, for editors. It covers
// types, keywords and descriptions; only Validate checks everything.
func Schema() []byte { return []byte(schemaJSON) }
