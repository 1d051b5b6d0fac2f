package doctor

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/text/prose"
)

// expiryNotice is the remaining lifetime from which a certificate is reported. For lifetimes
// below ten weeks it is a fifth of the lifetime.
const expiryNotice = 14 * 24 * time.Hour

// ReplaceBy returns when c has to be replaced at the latest. From then on it is reported.
func (c Certificate) ReplaceBy() time.Time {
	life := c.Until.Sub(c.From)
	if !c.Renew.IsZero() {
		return c.Renew.Add(life / 20) // the delay leaves time for a few tries
	}
	return c.Until.Add(-min(expiryNotice, life/5))
}

// AES-GCM with random nonces is safe for 2^32 packets per key, counted over all nodes
// (NIST SP 800-38D, section 8.3). The doctor warns at half of that.
const (
	keyWarning = 1 << 31
	keyLimit   = 1 << 32
)

// certificates checks certificates and gossip keys.
func (r Survey) certificates() api.Check {
	c := api.Check{Name: api.CheckCertificates}
	var ends groups[Certificate]
	var next time.Time
	for _, a := range r.Answers {
		for _, cert := range a.Certificates {
			if next.IsZero() || cert.Until.Before(next) {
				next = cert.Until
			}
			hasRenewalError := cert.Use == "mesh" && a.reports("renewal_failed")
			if r.Now.After(cert.ReplaceBy()) && !r.hasFailedOrder(cert) && !hasRenewalError {
				ends.add(cert, a.Node, time.Time{})
			}
		}
	}
	c.Findings = ends.findings("certificate_expiring", func(cert Certificate, _ []string) (what, next string) {
		what = fmt.Sprintf("%s for %s %s", certificateName(cert.Use), cert.Names, expiryText(r.Now, cert.Until))
		if !cert.Renew.IsZero() {
			what += "; its renewal was due at " + cert.Renew.UTC().Format(time.DateTime)
			if cert.Use == "mesh" {
				return what, AwaitRenewal
			}
		}
		return what, renewCommand(cert.Use)
	})
	for i, cert := range ends.keys {
		c.Findings[i].Harms = r.Now.After(cert.Until) && (cert.Use == "https" || cert.Use == ByACME)
	}
	revocations := r.reported("revocation_unfinished")
	c.Findings = slices.Concat(
		c.Findings,
		revocations,
		r.reported("renewal_failed"),
		r.reported("secret_unusable"),
		r.reported("admin_token_expiring", "admin_issuer_failing"),
		r.unissued(),
		r.onDemandFindings(),
		r.reported("upstream_unverified"),
		r.differingCerts(),
	)
	if len(revocations) == 0 { // otherwise the revocation explains the differences, and ends them
		c.Findings = slices.Concat(
			c.Findings,
			r.differingCAs(),
			r.differingKeys(),
			r.unfinishedRotation(r.failedMembers(r.strays())),
		)
	}
	c.Findings = slices.Concat(c.Findings, r.overusedKeys(), r.reported("reload_failed"))
	c.Notes = slices.Concat(r.onDemandNotes(), r.unreachableCANotes())
	c.Summary = "the nodes have no keyring; "
	if r.isEncrypted() {
		c.Summary = "every node has the same gossip keys; "
	}
	c.Summary += r.expirySummary(next)
	if len(c.Findings) > 0 {
		c.Summary = "there are problems with certificates, gossip keys or admin tokens"
	}
	return c
}

// expirySummary says when the next certificate expires. next is zero if there are only certificates on demand, or none.
func (r Survey) expirySummary(next time.Time) string {
	var parts []string
	if !next.IsZero() {
		parts = append(parts, "the next certificate expires on "+next.UTC().Format(time.DateOnly))
	}
	if c := r.onDemandSummary(); c != nil {
		parts = append(parts, "certificates on demand: "+c.Text())
	}
	return cmp.Or(strings.Join(parts, "; "), "there are no certificates")
}

func certificateName(use string) string {
	if name, ok := strings.CutPrefix(use, ForUpstream); ok {
		return "the client certificate of upstream " + name
	}
	known := map[string]string{
		"mesh":    "the mesh certificate",
		"mesh_ca": "the CA of the mesh",
		"https":   "the HTTPS certificate",
		ByACME:    "the ACME certificate",
	}
	return cmp.Or(known[use], "the certificate of "+use)
}

func expiryText(now, until time.Time) string {
	if left := until.Sub(now); left > 0 {
		return fmt.Sprintf("expires in %s, %s", FormatDuration(left), until.UTC().Format(time.DateTime))
	}
	return "has expired, " + until.UTC().Format(time.DateTime)
}

// FormatDuration rounds a duration to minutes, or to days if it lasts two days or more.
func FormatDuration(d time.Duration) string {
	if d >= 48*time.Hour {
		return prose.Count(int(d/(24*time.Hour)), "day")
	}
	return d.Round(time.Minute).String()
}

func renewCommand(use string) string {
	switch use {
	case "mesh":
		return helpMeshCert
	case "mesh_ca":
		return helpMeshCA
	case ByACME:
		return reloadFiles + " # requests it immediately"
	}
	if _, ok := strings.CutPrefix(use, ForUpstream); ok {
		return showTable + " # tls.cert is the file to renew"
	}
	if name, ok := strings.CutPrefix(use, OfUpstream); ok {
		return showUpstream(name) + " # lists the endpoints whose certificate you have to renew"
	}
	return reloadFiles + " # on each node, after you have replaced the files"
}

// hasFailedOrder reports whether unissued has a finding for the same certificate, with the reason.
func (r Survey) hasFailedOrder(c Certificate) bool {
	return c.Use == ByACME && slices.ContainsFunc(r.Answers, func(a NodeReport) bool {
		return slices.ContainsFunc(a.Unissued, func(failed api.Certificate) bool { return failed.Name == c.Names })
	})
}

// unissued returns a finding for each name whose certificate could not be ordered by ACME.
func (r Survey) unissued() []api.Finding {
	var problems groups[string]
	for _, a := range r.Answers {
		for _, cert := range a.Unissued {
			problems.add(cert.Text(), a.Node, time.Time{})
		}
	}
	return problems.findings("certificate_not_issued", func(problem string, _ []string) (what, next string) {
		return problem, reloadFiles + " # after you have fixed the cause; requests the certificate immediately, unless the CA's rate limit is reached"
	})
}

// certificateRole is the purpose for which nodes should have the same certificates.
type certificateRole struct {
	use, names string
	listener   string // a key of Facts.ListenerCertificates, for the use https
}

func (c certificateRole) compare(o certificateRole) int {
	return cmp.Or(cmp.Compare(c.use, o.use), cmp.Compare(c.names, o.names), cmp.Compare(c.listener, o.listener))
}

// fingerprintsByRole returns the certificates of a node that other nodes should have too.
func fingerprintsByRole(f *Facts) map[certificateRole][]string {
	listenersOf := map[string][]string{}
	for listener, fingerprints := range f.ListenerCertificates {
		for _, fingerprint := range fingerprints {
			listenersOf[fingerprint] = append(listenersOf[fingerprint], listener)
		}
	}
	all := map[certificateRole][]string{}
	for _, cert := range f.Certificates {
		listeners := []string{""}
		switch {
		case cert.Use == "mesh", cert.Use == ByACME, strings.HasPrefix(cert.Use, OfUpstream):
			continue // each node or endpoint may have its own certificate
		case cert.Use == "mesh_ca":
			continue // see differingCAs
		case cert.Use == "https" && listenersOf[cert.Fingerprint] != nil:
			listeners = listenersOf[cert.Fingerprint]
		}
		for _, listener := range listeners {
			role := certificateRole{cert.Use, cert.Names, listener}
			all[role] = append(all[role], cert.Fingerprint)
		}
	}
	return all
}

// differingCerts returns a finding for each certificate that has another content on some nodes, though its use and names
// are the same. The certificate of a listener is compared only among the nodes that open this listener.
func (r Survey) differingCerts() (all []api.Finding) {
	nodes := map[certificateRole]map[string][]string{} // by role and fingerprints
	for _, a := range r.Answers {
		for role, fingerprints := range fingerprintsByRole(&a.Facts) {
			if nodes[role] == nil {
				nodes[role] = map[string][]string{}
			}
			slices.Sort(fingerprints)
			content := strings.Join(slices.Compact(fingerprints), " ")
			nodes[role][content] = append(nodes[role][content], a.Node)
		}
	}
	isReported := map[string]bool{} // several listeners may have the same certificate
	for _, role := range slices.SortedFunc(maps.Keys(nodes), certificateRole.compare) {
		if len(nodes[role]) < 2 {
			continue
		}
		const format = "%s for %s differs between nodes: %s"
		what := fmt.Sprintf(format, certificateName(role.use), role.names, describeGroups(nodes[role]))
		if !isReported[what] {
			isReported[what] = true
			all = append(all, api.Finding{
				Code:  "certificates_differ",
				What:  what,
				Nodes: minorityNodes(nodes[role]),
				Next:  renewCommand(role.use),
			})
		}
	}
	return all
}

// differingCAs returns a finding if nodes trust different CAs for the mesh.
func (r Survey) differingCAs() (all []api.Finding) {
	cas := map[string][]string{}
	for _, a := range r.Answers {
		var ca []string
		for _, cert := range a.Certificates {
			if cert.Use == "mesh_ca" {
				ca = append(ca, cert.Fingerprint)
			}
		}
		if len(ca) > 0 {
			slices.Sort(ca)
			joined := fmt.Sprint(ca)
			cas[joined] = append(cas[joined], a.Node)
		}
	}
	if len(cas) > 1 {
		all = append(all, api.Finding{
			Code:  "mesh_cas_differ",
			What:  "the CA of the mesh differs between nodes: " + describeGroups(cas),
			Nodes: minorityNodes(cas),
			Next:  renewCommand("mesh_ca"),
		})
	}
	return all
}

// differingKeys returns a finding if nodes have different gossip keys.
func (r Survey) differingKeys() (all []api.Finding) {
	rings := map[string][]string{}
	primaries := map[string][]string{}
	for _, a := range r.Answers {
		primary := "none"
		if len(a.Keys) > 0 {
			primary = a.Keys[0]
		}
		ring := fmt.Sprint(slices.Sorted(slices.Values(a.Keys)))
		rings[ring] = append(rings[ring], a.Node)
		primaries[primary] = append(primaries[primary], a.Node)
	}
	switch {
	case len(primaries) > 1:
		all = append(all, api.Finding{
			Code:  "primary_keys_differ",
			What:  "nodes encrypt gossip with different keys: " + describeGroups(primaries),
			Nodes: minorityNodes(primaries),
			Next:  showKeys,
		})
	case len(rings) > 1:
		all = append(all, api.Finding{
			Code:  "keyrings_differ",
			What:  "nodes have different gossip keys: " + describeGroups(rings),
			Nodes: minorityNodes(rings),
			Next:  showKeys,
		})
	}
	return all
}

// overusedKeys returns a finding for each primary key that has encrypted too many packets.
func (r Survey) overusedKeys() (all []api.Finding) {
	sealed := map[string]uint64{}
	var primaries groups[string]
	for _, a := range r.Answers {
		for key, count := range a.Sealed {
			sealed[key] += count
		}
		if len(a.Keys) > 0 {
			primaries.add(a.Keys[0], a.Node, time.Time{})
		}
	}
	for _, key := range primaries.keys {
		if n := sealed[key]; n >= keyWarning {
			const format = "the gossip key %s has encrypted %d packets, %d %% of the safe maximum"
			all = append(all, api.Finding{
				Code:  "gossip_key_overused",
				What:  fmt.Sprintf(format, key, n, n*100/keyLimit),
				Nodes: primaries.nodes[key],
				Next:  rotateKeys,
			})
		}
	}
	return all
}

func (r Survey) isEncrypted() bool {
	return slices.ContainsFunc(r.Answers, func(a NodeReport) bool { return len(a.Keys) > 0 })
}

// describeGroups lists the nodes of each group, the largest group first.
func describeGroups(by map[string][]string) string {
	var all []string
	for _, key := range keysBySize(by) {
		all = append(all, joinSome(by[key]))
	}
	return strings.Join(all, " vs. ")
}

// minorityNodes returns the nodes outside the largest group.
func minorityNodes(by map[string][]string) (nodes []string) {
	for _, key := range keysBySize(by)[1:] {
		nodes = append(nodes, by[key]...)
	}
	return nodes
}

func keysBySize(by map[string][]string) []string {
	keys := slices.Sorted(maps.Keys(by))
	slices.SortStableFunc(keys, func(a, b string) int { return len(by[b]) - len(by[a]) })
	return keys
}
