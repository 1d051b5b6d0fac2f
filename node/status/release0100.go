package status

import (
	"cmp"
	"slices"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/gossip"
	"github.com/meshgw/meshgw/node/availability"
	"github.com/meshgw/meshgw/node/doctor"
	"github.com/meshgw/meshgw/node/enroll"
	"github.com/meshgw/meshgw/node/listeners"
	"github.com/meshgw/meshgw/node/members"
	"github.com/meshgw/meshgw/node/routes"
	"github.com/meshgw/meshgw/node/secrets"
	"github.com/meshgw/meshgw/node/startup"
	"github.com/meshgw/meshgw/node/tenants"
)

// A node of 0.10.0 neither sends nor reads doctor.Facts.Findings. It has a field for each problem instead. This file
// writes and reads those fields, and can be deleted once such nodes are no longer supported.

// sentFacts is the answer of FactsService.
type sentFacts struct {
	doctor.Facts

	Unfinished unfinished0100 `json:"unfinished,omitzero"` // hides the field of doctor.Facts

	EmptyRegions     []emptyRegion0100 `json:"empty_regions,omitempty"`
	TenantClashes    []string          `json:"tenant_clashes,omitempty"`
	UnservedTenants  []string          `json:"unserved_tenants,omitempty"`
	MisplacedTenants []string          `json:"misplaced_tenants,omitempty"`
	HTTP3            udpPorts0100      `json:"http3,omitzero"`
	Unverified       []string          `json:"unverified,omitempty"`
	RenewalError     string            `json:"renewal_error,omitempty"`
	UnusableSecrets  []string          `json:"unusable_secrets,omitempty"`
	FeatureProblems  []string          `json:"feature_problems,omitempty"`
}

type unfinished0100 struct {
	doctor.Unfinished
	drain0100
	reloads0100

	Frozen         frozen0100  `json:"frozen,omitzero"`
	Unsaved        unsaved0100 `json:"unsaved,omitzero"`
	Revoking       string      `json:"revoking,omitempty"`
	AwaitsRoutes   string      `json:"awaits_routes,omitempty"`
	NotReady       string      `json:"not_ready,omitempty"`
	Locked         []string    `json:"locked,omitempty"`
	Damaged        []string    `json:"damaged,omitempty"`
	SeedsLost      []seed0100  `json:"seeds_lost,omitempty"`
	OtherMeshes    []string    `json:"other_meshes,omitempty"`
	KeyRetired     time.Time   `json:"key_retired,omitzero"`
	InitialKeyring string      `json:"initial_keyring,omitempty"`
}

type drain0100 struct {
	Since  time.Time `json:"drained_since,omitzero"`
	By     string    `json:"drained_by,omitempty"`
	IsKept bool      `json:"drain_kept,omitempty"`
}

type reloads0100 struct {
	Unread      []string `json:"unread,omitempty"`
	BadSettings []string `json:"bad_settings,omitempty"`
	RestartFor  []string `json:"restart_for,omitempty"`
	Restart     string   `json:"restart,omitempty"`
}

type frozen0100 struct {
	Dir   string    `json:"dir"`
	Since time.Time `json:"since"`
}

type unsaved0100 struct {
	Dir       string `json:"dir"`
	Reason    string `json:"reason"`
	ButRoutes bool   `json:"but_routes,omitempty"`
}

type seed0100 struct {
	Seed   string `json:"seed"`
	Reason string `json:"reason"`
}

type emptyRegion0100 struct {
	Region  string `json:"region"`
	Kind    string `json:"kind"`
	Name    string `json:"name"`
	Objects int    `json:"objects"`
	Reason  string `json:"reason"`
}

type udpPorts0100 struct {
	ReceiveBuffer int      `json:"receive_buffer,omitempty"`
	Closed        []string `json:"closed,omitempty"`
}

// withFields0100 adds the fields that a node of 0.10.0 reads to the facts of this node.
func (rep *Reporter) withFields0100(f doctor.Facts) sentFacts {
	if f.Findings == nil {
		f.Findings = []api.Finding{} // only a node of 0.10.0 has no list
	}
	start, disk, misfits := rep.Startup.Problems(rep.Self, rep.Gossip), rep.diskProblems(), rep.Tenants.Problems()
	secretProblems, featureProblems := rep.Secrets.Problems(), rep.FeatureProblems()
	sent := sentFacts{
		Facts: f,
		Unfinished: unfinished0100{
			Unfinished:     f.Unfinished,
			reloads0100:    reloads0100(rep.Reloads.problems()),
			AwaitsRoutes:   start.AwaitsRoutes,
			NotReady:       start.NotReady,
			Locked:         start.Locked,
			Damaged:        start.Damaged,
			OtherMeshes:    start.OtherMeshes,
			KeyRetired:     start.KeyRetired,
			InitialKeyring: members.InitialKeyringProblem(rep.Self, rep.Gossip),
		},
		TenantClashes:    misfits.Clashes,
		UnservedTenants:  misfits.Unserved,
		MisplacedTenants: misfits.Misplaced,
		HTTP3:            udpPorts0100(rep.Listeners.UDPPorts()),
		Unverified:       routes.Unverified(rep.Routes.Table()),
		UnusableSecrets:  secretProblems[:min(len(secretProblems), doctor.MaxPerCode)],
		FeatureProblems:  featureProblems[:min(len(featureProblems), doctor.MaxPerCode)],
	}
	u := &sent.Unfinished
	u.Since, u.By = rep.Rotation.Drained()
	u.IsKept = rep.Rotation.IsKept()
	if !disk.frozenSince.IsZero() {
		u.Frozen = frozen0100{Dir: disk.dir, Since: disk.frozenSince}
	}
	if disk.unsaved != "" {
		u.Unsaved = unsaved0100{Dir: disk.dir, Reason: disk.unsaved, ButRoutes: disk.areRoutesSaved}
	}
	if e := rep.Enrollment; e != nil {
		u.Revoking, sent.RenewalError = e.Revoking(), e.RenewalError()
	}
	for _, s := range start.Seeds {
		u.SeedsLost = append(u.SeedsLost, seed0100(s))
	}
	for _, e := range rep.emptyRegions() {
		sent.EmptyRegions = append(sent.EmptyRegions, emptyRegion0100(e))
	}
	return sent
}

// current returns the facts. For a node of 0.10.0, it makes the findings from the old fields.
func (s sentFacts) current() doctor.Facts {
	f, u := s.Facts, s.Unfinished
	f.Unfinished = u.Unfinished
	if f.Findings != nil {
		return f
	}
	start := startup.Problems{
		AwaitsRoutes: u.AwaitsRoutes,
		NotReady:     u.NotReady,
		Locked:       u.Locked,
		Damaged:      u.Damaged,
		OtherMeshes:  u.OtherMeshes,
		KeyRetired:   u.KeyRetired,
	}
	for _, seed := range u.SeedsLost {
		start.Seeds = append(start.Seeds, gossip.UnreachedSeed(seed))
	}
	disk := diskProblems{
		dir:            cmp.Or(u.Frozen.Dir, u.Unsaved.Dir),
		frozenSince:    u.Frozen.Since,
		unsaved:        u.Unsaved.Reason,
		areRoutesSaved: u.Unsaved.ButRoutes,
	}
	var empty []emptyRegion
	for _, e := range s.EmptyRegions {
		empty = append(empty, emptyRegion(e))
	}
	misfits := tenants.Problems{Clashes: s.TenantClashes, Unserved: s.UnservedTenants, Misplaced: s.MisplacedTenants}
	f.Findings = slices.Concat(
		start.Findings(f.Node),
		disk.findings(f.Node),
		misfits.Findings(),
		availability.Drain(u.drain0100).Findings(f.Node, f.Clock),
		reloadProblems(u.reloads0100).findings(f.Node),
		enroll.Problems{Revoking: u.Revoking, RenewalError: s.RenewalError}.Findings(f.Node),
		listeners.UDPPorts(s.HTTP3).Findings(),
		members.InitialKeyringFindings(u.InitialKeyring),
		routes.UnverifiedFindings(s.Unverified),
		secrets.Findings(s.UnusableSecrets),
		emptyRegionFindings(empty, nil),
		featureFindings(f.Node, s.FeatureProblems),
	)
	return f
}
