package e2e

import (
	"cmp"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/test/oidctest"
	"github.com/meshgw/meshgw/test/rig"
)

// nodeCheck returns an error unless something holds at a node.
type nodeCheck func(*process) error

// storedSample is a piece of stored data, with a check that it is still in effect.
type storedSample struct {
	name  string
	check nodeCheck
}

// storeSamples stores one more sample of each kind of data, and waits until all nodes have it.
func (m *upgradeMesh) storeSamples() {
	m.t.Helper()
	m.generation++
	for _, kind := range []struct {
		name  string
		store func(name string) nodeCheck
	}{
		{"listener", m.storeListener},
		{"secret", m.storeSecret},
		{"set", m.storeEndpointSet},
		{"lifetime", m.storeSetWithLifetime},
		{"ban", m.storeBan},
		{"maintenance", m.storeMaintenance},
		{"mesh-limit", func(name string) nodeCheck { return m.storeCount(name, "", func() int { return 110 }) }},
		{"node-limit", m.storeNodeCount},
		{"reset", m.storeReset},
		{"login", m.storeLogins},
		{"purge", m.storePurge},
		{"stopped", m.storeStoppedUpstream},
		{"invitation", m.storeInvitation},
		{"certificates", m.storeIssuedCertificates},
		{"tenant", m.storeTenant},
		{"month", m.storeMonth},
		{"billing-day", m.storeBillingDay},
		{"cell", m.storeCell},
		{"extra", m.storeExtra},
		{"own-quota", m.storeOwnQuota},
		{"statement", m.storeStatement},
		{"region-drain", m.storeRegionDrain},
		{"mesh-id", m.storeMeshID},
		{"history", m.storeHistory}, // last, because the history keeps 50 changes, and the whole test makes a few more
	} {
		name := m.named(kind.name)
		check := kind.store(name)
		m.await(name+" is stored", check)
		m.samples = append(m.samples, storedSample{name, check})
	}
}

// checkSamples checks every sample at every node. It does not wait, because a node that is ready must have all data.
func (m *upgradeMesh) checkSamples() {
	m.t.Helper()
	for _, s := range m.samples {
		for _, p := range m.nodes {
			if err := s.check(p); err != nil {
				m.t.Errorf("%s at %s: %v", s.name, p.name, err)
			}
		}
	}
}

func (m *upgradeMesh) named(kind string) string { return fmt.Sprint(kind, "-", m.generation) }

func (m *upgradeMesh) storeHistory(name string) nodeCheck {
	m.command("routes", "apply", m.save("routes.yaml", routeTo(name, name)), "-m", name)
	return func(p *process) error {
		history, err := p.Admin.History(m.t.Context())
		if !slices.ContainsFunc(history, func(c api.Changeset) bool { return c.Message == name }) {
			return errors.Join(err, errors.New("the history lacks the change"))
		}
		return p.answers("/"+name, name)
	}
}

// storeListener opens a port only in the region of one node, because all nodes share this machine.
func (m *upgradeMesh) storeListener(name string) nodeCheck {
	address := fmt.Sprint("127.0.0.1:", rig.FreePort(m.t))
	m.apply(`
listeners: [{name: %[1]s, address: %[2]q, region: us}]
routes: [{name: %[1]s, listeners: [%[1]s], match: [{path: /%[1]s}], respond: {status: 202}}]`, name, address)
	return func(*process) error { return wantStatus(http.StatusAccepted, address, "/"+name) }
}

func (m *upgradeMesh) storeSecret(name string) nodeCheck {
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.WriteString(w, r.Header.Get("x-api-key"))
	}))
	m.t.Cleanup(service.Close)
	m.command("secret", "put", name, m.save("key.txt", []byte("key-of-"+name)), "--origin", service.URL)
	m.apply(`
upstreams: [{name: %[1]s, endpoints: [%[2]q], credentials: {header: x-api-key, secret: "secret:%[1]s"}}]
routes: [{name: %[1]s, match: [{path: /%[1]s}], upstream: %[1]s}]`, name, service.URL)
	return func(p *process) error { return p.answers("/"+name, "key-of-"+name) }
}

func (m *upgradeMesh) storeEndpointSet(name string) nodeCheck {
	m.command("endpoint-set", "put", name, upstream(m.t, name).Listener.Addr().String())
	m.apply(`
upstreams: [{name: %[1]s, endpoints: ["set+http://%[1]s"]}]
routes: [{name: %[1]s, match: [{path: /%[1]s}], upstream: %[1]s}]`, name)
	return func(p *process) error { return p.answers("/"+name, name+" GET /"+name+" ") }
}

// storeSetWithLifetime does not check the addresses at the node that has received the set, because its restart ends the lifetime there.
func (m *upgradeMesh) storeSetWithLifetime(name string) nodeCheck {
	m.command("endpoint-set", "put", name, upstream(m.t, name).Listener.Addr().String(), "--lifetime", "1h")
	return func(p *process) error {
		sets, err := p.Admin.EndpointSets(m.t.Context())
		isWhole := func(s api.EndpointSet) bool {
			return s.Name == name && s.Lifetime == time.Hour.String() && (len(s.Addresses) == 1 || p == m.nodes[0])
		}
		if !slices.ContainsFunc(sets, isWhole) {
			return errors.Join(err, fmt.Errorf("got the sets %+v", sets))
		}
		return nil
	}
}

func (m *upgradeMesh) storeBan(string) nodeCheck {
	address := fmt.Sprint("192.0.2.", m.generation)
	m.command("ban", "add", address, "--for", "1h")
	return func(p *process) error {
		return wantStatus(http.StatusForbidden, p.listen.HTTP, "/", "X-Forwarded-For: "+address)
	}
}

func (m *upgradeMesh) storeMaintenance(name string) nodeCheck {
	host := name + ".example"
	m.command("maintenance", "on", host)
	return func(p *process) error {
		return wantStatus(http.StatusServiceUnavailable, p.listen.HTTP, "/", "Host: "+host)
	}
}

// storeCount uses up a limit of 100 requests a day. The nodes together may never admit more than maxAdmitted.
func (m *upgradeMesh) storeCount(name, options string, maxAdmitted func() int) nodeCheck {
	m.apply(`
limits: [{name: %[1]s, rate: 100/d%[2]s}]
routes: [{name: %[1]s, match: [{path: /%[1]s}], limits: [%[1]s], respond: {status: 200}}]`, name, options)
	admitted := 0
	return func(p *process) error {
		got, err := p.get("/" + name)
		for got.status == http.StatusOK && admitted <= maxAdmitted() {
			admitted++
			got, err = p.get("/" + name)
		}
		if got.status != http.StatusTooManyRequests || admitted < 90 || admitted > maxAdmitted() {
			return errors.Join(err, fmt.Errorf("got status %d after %d requests, want 429 after 90 to %d", got.status, admitted, maxAdmitted()))
		}
		return nil
	}
}

// storeNodeCount uses up a limit that each node counts for itself. A node loses its count with its data directory.
func (m *upgradeMesh) storeNodeCount(name string) nodeCheck {
	before := m.emptied
	return m.storeCount(name, ", scope: node", func() int { return 100 * (len(m.nodes) + m.emptied - before) })
}

// storeReset uses up a daily limit and resets it. The checks together stay well within the new quota.
func (m *upgradeMesh) storeReset(name string) nodeCheck {
	m.apply(`
limits: [{name: %[1]s, rate: 300/d}]
routes: [{name: %[1]s, match: [{path: /%[1]s}], limits: [%[1]s], respond: {status: 200}}]`, name)
	for range 300 {
		if _, err := m.nodes[0].get("/" + name); err != nil {
			m.t.Fatal(err)
		}
	}
	m.command("limits", "reset", name)
	return func(p *process) error { return wantStatus(http.StatusOK, p.listen.HTTP, "/"+name) }
}

// storeTenant stores a tenant with a valid key and a revoked key.
func (m *upgradeMesh) storeTenant(name string) nodeCheck {
	m.apply(`
routes: [{name: %[1]s, match: [{path: /%[1]s}], auth: [{api_key: {}}], plans: [pro], respond: {status: 202}}]`, name)
	m.command("tenant", "put", name, "--plan", "pro")
	valid := m.addKey(name, "valid")
	revoked := m.addKey(name, "revoked")
	m.command("tenant", "key", "revoke", name, "revoked")
	return func(p *process) error {
		return errors.Join(
			wantStatus(http.StatusAccepted, p.listen.HTTP, "/"+name, valid),
			wantStatus(http.StatusUnauthorized, p.listen.HTTP, "/"+name, revoked))
	}
}

// addKey gives a stored tenant a key, and returns the header that sends the key.
func (m *upgradeMesh) addKey(tenant, name string) (header string) {
	m.t.Helper()
	created, err := m.nodes[0].Admin.CreateTenantKey(m.t.Context(), tenant, api.TenantKeyRequest{Name: name}, api.TenantOptions{})
	if err != nil {
		m.t.Fatal(err)
	}
	return "X-Api-Key: " + created.Key
}

// storeMonth uses up a monthly quota. The check passes once the month has ended.
func (m *upgradeMesh) storeMonth(name string) nodeCheck {
	m.apply(`
limits: [{name: %[1]s, rate: 20/month}]
routes: [{name: %[1]s, match: [{path: /%[1]s}], limits: [%[1]s], respond: {status: 200}}]`, name)
	month := time.Now().UTC().Month()
	for range 30 {
		if _, err := m.nodes[0].get("/" + name); err != nil {
			m.t.Fatal(err)
		}
	}
	return func(p *process) error {
		err := wantStatus(http.StatusTooManyRequests, p.listen.HTTP, "/"+name)
		if time.Now().UTC().Month() != month {
			return nil
		}
		return err
	}
}

func (m *upgradeMesh) storeBillingDay(name string) nodeCheck {
	m.command("tenant", "put", name, "--plan", "pro", "--billing-day", "15")
	return func(p *process) error {
		shown, err := m.try("meshgw", "tenant", "show", name, "-o", "json", "--admin", p.listen.Admin)
		if !strings.Contains(shown, `"billing_day": 15`) {
			return errors.Join(err, fmt.Errorf("the billing day is gone: %s", shown))
		}
		return nil
	}
}

func (m *upgradeMesh) storeCell(name string) nodeCheck {
	m.command("tenant", "put", name, "--plan", "isolated", "--cell", "c1", "--regions", "eu")
	return func(p *process) error {
		tenant, err := p.Admin.Tenant(m.t.Context(), name)
		if tenant.Cell != "c1" || !slices.Equal(tenant.Regions, []string{"eu"}) {
			return errors.Join(err, fmt.Errorf("got the tenant %+v", tenant))
		}
		return nil
	}
}

// storeExtra raises a tenant's monthly quota. The check passes once the month has ended.
func (m *upgradeMesh) storeExtra(name string) nodeCheck {
	m.applyQuota(name)
	m.command("tenant", "put", name, "--plan", name)
	month := time.Now().UTC().Month()
	m.command("tenant", "extra", name, name, "500")
	return func(p *process) error {
		usage, err := p.Admin.TenantUsage(m.t.Context(), name)
		hasExtra := len(usage.Limits) == 1 && usage.Limits[0].Extra == 500
		if !hasExtra && time.Now().UTC().Month() == month {
			return errors.Join(err, fmt.Errorf("got the usage %+v", usage))
		}
		return nil
	}
}

// storeOwnQuota gives a tenant its own monthly quota.
func (m *upgradeMesh) storeOwnQuota(name string) nodeCheck {
	m.applyQuota(name)
	m.command("tenant", "put", name, "--plan", name, "--quota", name+"=70")
	return func(p *process) error {
		usage, err := p.Admin.TenantUsage(m.t.Context(), name)
		if len(usage.Limits) != 1 || usage.Limits[0].Limit != 70 {
			return errors.Join(err, fmt.Errorf("got the usage %+v", usage))
		}
		return nil
	}
}

// storeStatement bills a request and removes its tenant, so that only the statement still has the tenant's name. The
// check passes once the month has ended.
func (m *upgradeMesh) storeStatement(name string) nodeCheck {
	m.applyQuota(name)
	m.command("tenant", "put", name, "--plan", name)
	month := time.Now().UTC().Month()
	if err := wantStatus(http.StatusOK, m.nodes[0].listen.HTTP, "/"+name, m.addKey(name, "only")); err != nil {
		m.t.Fatal(err)
	}
	m.command("tenant", "remove", name)
	return func(p *process) error {
		rows, err := m.try("meshgw", "tenant", "usage", "--all", "-o", "json", "--admin", p.listen.Admin)
		if !strings.Contains(rows, fmt.Sprintf(`"tenant": %q`, name)) && time.Now().UTC().Month() == month {
			return errors.Join(err, fmt.Errorf("the statement is gone: %s", rows))
		}
		return nil
	}
}

// applyQuota adds a route with a monthly quota. The route, its limit and its plan all have the given name.
func (m *upgradeMesh) applyQuota(name string) {
	m.t.Helper()
	m.apply(`
limits: [{name: %[1]s, key: tenant, rate: 20/month}]
routes: [{name: %[1]s, match: [{path: /%[1]s}], auth: [{api_key: {}}], plans: [%[1]s], limits: [%[1]s], respond: {status: 200}}]`, name)
}

// storeRegionDrain drains the region us, which has no endpoint of the upstream, so that no request moves.
func (m *upgradeMesh) storeRegionDrain(name string) nodeCheck {
	m.command("region", "drain", "us", "--upstream", m.named("secret"), "-m", name)
	return func(p *process) error {
		drains, err := p.Admin.RegionDrains(m.t.Context())
		if !slices.ContainsFunc(drains, func(d api.RegionDrain) bool { return d.Reason == name }) {
			return errors.Join(err, fmt.Errorf("got the drains %+v", drains))
		}
		return nil
	}
}

// storeMeshID remembers the ID that the mesh has taken since it stored a secret.
func (m *upgradeMesh) storeMeshID(string) nodeCheck {
	first := ""
	return func(p *process) error {
		status, err := p.status()
		first = cmp.Or(first, status.MeshID)
		if first == "" || status.MeshID != first {
			return errors.Join(err, fmt.Errorf("got the mesh ID %q, want %q", status.MeshID, first))
		}
		return nil
	}
}

// storeLogins logs two users in, and one of them out.
func (m *upgradeMesh) storeLogins(name string) nodeCheck {
	leaver := "leaver-of-" + name
	provider := oidctest.Start(m.t, "ann", leaver)
	m.apply(`
routes:
  - name: %[1]s
    match: [{path: /%[1]s}]
    auth: [{login: {issuer: %[2]q, client_id: site, client_secret: s3cret, anyone: true}}]
    respond: {status: 202}`, name, provider.URL)
	valid := m.logIn(provider, "/"+name, "ann")
	ended := m.logIn(provider, "/"+name, leaver)
	m.command("logout", leaver)
	return func(p *process) error {
		return errors.Join(wantStatus(http.StatusAccepted, p.listen.HTTP, "/"+name, valid), wantStatus(http.StatusUnauthorized, p.listen.HTTP, "/"+name, ended))
	}
}

// logIn returns the Cookie header of a user who has logged in at the page path.
func (m *upgradeMesh) logIn(provider *oidctest.Provider, path, user string) (cookies string) {
	m.t.Helper()
	address := m.nodes[0].listen.HTTP
	eventually(m.t, user+" logs in", func() error {
		begun, err := getWith(address, path, "Accept: text/html")
		if err != nil {
			return err
		}
		done, err := getWith(address, provider.Callback(begun.header.Get("Location"), user), cookiesFrom(begun))
		if err != nil {
			return err
		}
		cookies = cookiesFrom(done)
		return wantStatus(http.StatusAccepted, address, path, cookies)
	})
	return cookies
}

// storePurge looks for the purge on the disk, because a restarted node has no response that it could apply to.
func (m *upgradeMesh) storePurge(name string) nodeCheck {
	m.apply(`routes: [{name: %[1]s, match: [{path: /%[1]s}], cache: {}, upstream: orders}]`, name)
	m.command("cache", "purge", name, "--wait", "all")
	return func(p *process) error {
		data, err := os.ReadFile(filepath.Join(m.dir, p.name, "cache-purges.snapshot"))
		if !strings.Contains(string(data), name) {
			return errors.Join(err, errors.New("the purge is not on the disk"))
		}
		return nil
	}
}

// storeStoppedUpstream lets the mesh stop an idle upstream. A mesh that forgot this would stop it again.
func (m *upgradeMesh) storeStoppedUpstream(name string) nodeCheck {
	f := newFunction(m.t)
	f.run()
	m.apply(`
upstreams:
  - name: %[1]s
    endpoints: ["http://%[2]s"]
    health_check: {path: /healthz}
    on_demand: {start: "%[3]s/thumbs/up", stop: "%[3]s/thumbs/down", idle: 1s}
routes: [{name: %[1]s, match: [{path: /%[1]s}], upstream: %[1]s}]`, name, f.addr, f.scheduler)
	return func(*process) error {
		if stops := f.stops.Load(); stops != 1 {
			return fmt.Errorf("the upstream was stopped %d times, want once", stops)
		}
		return nil
	}
}

// storeInvitation asks only the first node, because a join token is known only to the node that has issued it.
func (m *upgradeMesh) storeInvitation(name string) nodeCheck {
	m.join = m.nodes[0].invite("--region", name, "--ttl", "1h", "--count", "2")
	return func(*process) error {
		open, err := m.nodes[0].Admin.Invitations(m.t.Context())
		if !slices.ContainsFunc(open.Invitations, func(i api.OpenInvitation) bool { return i.Region == name }) {
			return errors.Join(err, errors.New("the join token is gone"))
		}
		return nil
	}
}

// storeIssuedCertificates gets a certificate for a listed host, and certificates on demand.
func (m *upgradeMesh) storeIssuedCertificates(name string) nodeCheck {
	m.apply(`
routes:
  - {name: %[1]s, hosts: [%[1]s.example], match: [{path: /}], tls: auto, respond: {status: 200}}
  - {name: %[1]s-customers, hosts: ["*.%[1]s.example"], match: [{path: /}], tls: auto, tls_ask: %[2]q, respond: {status: 200}}`, name, startHostingApp(m.t).URL)
	const customers = 40 // two samples together need more than one file
	hosts := []string{name + ".example"}
	for i := range customers {
		hosts = append(hosts, fmt.Sprintf("shop%d.%s.example", i, name))
	}
	issued := make([]*x509.Certificate, len(hosts))
	eventuallyWithin(m.t, 3*time.Minute, name+" are issued", func() error {
		failures := make([]error, len(hosts))
		var clients sync.WaitGroup
		for i, host := range hosts {
			clients.Go(func() { issued[i], failures[i] = m.authority.handshake(m.t.Context(), m.nodes[0], host) })
		}
		clients.Wait()
		return errors.Join(failures...)
	})
	return func(p *process) error {
		for i, host := range hosts {
			if served, err := m.authority.handshake(m.t.Context(), p, host); !issued[i].Equal(served) {
				return errors.Join(err, fmt.Errorf("the certificate of %s is gone", host))
			}
		}
		return nil
	}
}

// getWith sends a request with header lines, and follows no redirect. The default host is the same at every address.
func getWith(address, target string, headers ...string) (answerOf, error) {
	req, err := http.NewRequest(http.MethodGet, "http://"+address+target, nil)
	if err != nil {
		return answerOf{}, err
	}
	for _, line := range headers {
		name, value, _ := strings.Cut(line, ": ")
		req.Header.Add(name, value)
	}
	req.Host = cmp.Or(req.Header.Get("Host"), "localhost")
	resp, err := client.Transport.RoundTrip(req)
	if err != nil {
		return answerOf{}, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	return answerOf{resp.StatusCode, resp.Header, string(body)}, err
}

func wantStatus(want int, address, target string, headers ...string) error {
	got, err := getWith(address, target, headers...)
	if err == nil && got.status != want {
		return fmt.Errorf("got status %d, want %d: %s", got.status, want, got.body)
	}
	return err
}

// cookiesFrom returns a Cookie header with the cookies that a response sets.
func cookiesFrom(response answerOf) string {
	var pairs []string
	for _, line := range response.header.Values("Set-Cookie") {
		pair, _, _ := strings.Cut(line, ";")
		pairs = append(pairs, pair)
	}
	return "Cookie: " + strings.Join(pairs, "; ")
}
