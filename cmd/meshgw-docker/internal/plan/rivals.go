package plan

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/routetable"
)

// Rivals has the objects that each host has written, by service and host.
type Rivals map[string]map[string]*offer

// offer is what one host has written for one service.
type offer struct {
	created string
	scopes  []string
	hosts   []string // the host names of the routes
	sets    []string // the endpoint sets of the upstreams
	content string   // the objects, without the host's name and the creation time
}

// ReadRivals finds the objects of all hosts in the mesh's route table, which is in JSON.
func ReadRivals(document []byte) (Rivals, error) {
	var scopes struct {
		Routes []struct {
			Name, Created    string
			Hosts, Listeners []string
			Match            []routetable.Match
			Precedence       *int
		}
		Upstreams []struct {
			Name      string
			Endpoints []routetable.Endpoint
		}
	}
	var objects struct{ Routes, Upstreams []map[string]any }
	for _, into := range []any{&scopes, &objects} {
		if err := json.Unmarshal(document, into); err != nil {
			return nil, fmt.Errorf("decode the route table: %w", err)
		}
	}
	rivals := Rivals{}
	for _, r := range scopes.Routes {
		host, service := splitName(r.Name)
		if service == "" || !strings.HasPrefix(r.Created, "21") { // see rankBase
			continue
		}
		if rivals[service] == nil {
			rivals[service] = map[string]*offer{}
		}
		if rivals[service][host] == nil {
			rivals[service][host] = &offer{created: r.Created}
		}
		o := rivals[service][host]
		scope := &routetable.Route{Hosts: r.Hosts, Match: r.Match, Listeners: r.Listeners, Precedence: r.Precedence}
		o.scopes = append(o.scopes, scopeOf(scope))
		o.hosts = append(o.hosts, hostsOf(&routetable.Route{Hosts: r.Hosts})...)
	}
	for _, u := range scopes.Upstreams {
		host, service := splitName(u.Name)
		if o := rivals[service][host]; o != nil {
			o.sets = append(o.sets, setsOf(u.Endpoints)...)
		}
	}
	for _, object := range slices.Concat(objects.Routes, objects.Upstreams) {
		host, service := splitName(fmt.Sprint(object["name"]))
		if o := rivals[service][host]; o != nil {
			delete(object, "created")
			o.content += strings.NewReplacer("secret:"+host+".", "", host+"."+service, "").Replace(fmt.Sprint(object))
		}
	}
	return rivals, nil
}

// splitName returns the parts of HOST.PROJECT.SERVICE, which may be followed by more. For other names they are empty.
func splitName(name string) (host, service string) {
	parts := strings.Split(name, ".")
	if len(parts) < 3 {
		return "", ""
	}
	return parts[0], parts[1] + "." + parts[2]
}

// setsOf returns the names of the endpoint sets that endpoints refer to.
func setsOf(endpoints []routetable.Endpoint) (sets []string) {
	for _, e := range endpoints {
		_, set, _ := strings.Cut(e.URL, "://")
		sets = append(sets, set)
	}
	return sets
}

// Peers is what a host knows about the other hosts.
type Peers struct {
	Rivals  Rivals
	Filled  map[string]bool // the endpoint sets that have addresses on another running host
	Running []string        // the sources that are renewing their endpoint sets
}

// Yield returns the plan's table without the routes that would only hide another host's containers, and notes about
// the routes of other hosts that hide this host's containers.
//
// A service keeps or loses all of its routes together, because one route can guard a part of another route's requests.
func (p *Plan) Yield(peers Peers) (*routetable.Spec, []Note) {
	own := component(p.settings.Host)
	served := peers.servedScopes(own)
	abandoned := peers.abandoned(p)
	offers := p.offers()
	isWithdrawn := map[*Service]bool{}
	var notes []Note
	for _, s := range p.Services {
		ours := offers[s.id()]
		if ours == nil {
			continue
		}
		if !s.isReady() {
			isCovered := !slices.ContainsFunc(ours.scopes, func(scope string) bool { return !served[scope] })
			isWithdrawn[s] = !peers.serves(ours) && (isCovered || peers.hasReplaced(own, s.id(), ours))
			continue
		}
		texts := peers.disagreements(own, s.id(), ours)
		for _, host := range ours.hosts {
			texts = append(texts, abandoned[host]...)
		}
		for _, text := range texts {
			notes = append(notes, Note{Container: s.Newest.Name, Label: labelService, Text: text})
		}
	}
	table := p.Table
	table.Routes = slices.DeleteFunc(slices.Clone(table.Routes), func(r routetable.Route) bool {
		return isWithdrawn[p.owners[r.Name]]
	})
	return &table, notes
}

// offers returns what the plan has for each service with routes. The offers have no content.
func (p *Plan) offers() map[string]*offer {
	offers := map[string]*offer{}
	for _, r := range p.Table.Routes {
		_, service := splitName(r.Name)
		if offers[service] == nil {
			offers[service] = &offer{created: r.Created}
		}
		o := offers[service]
		o.scopes = append(o.scopes, scopeOf(&r))
		o.hosts = append(o.hosts, hostsOf(&r)...)
	}
	for _, u := range p.Table.Upstreams {
		if _, service := splitName(u.Name); offers[service] != nil {
			offers[service].sets = append(offers[service].sets, setsOf(u.Endpoints)...)
		}
	}
	return offers
}

// serves reports whether another host has a container for an offer.
func (p *Peers) serves(o *offer) bool {
	return slices.ContainsFunc(o.sets, func(set string) bool { return p.Filled[set] })
}

// servedScopes returns the scopes of the other hosts' routes that lead to a container.
func (p *Peers) servedScopes(own string) map[string]bool {
	scopes := map[string]bool{}
	for _, offers := range p.Rivals {
		for host, o := range offers {
			if host == own || !p.serves(o) {
				continue
			}
			for _, scope := range o.scopes {
				scopes[scope] = true
			}
		}
	}
	return scopes
}

// hasReplaced reports whether another host has different labels for a service that are either newer than ours, or serve
// one of our host names.
func (p *Peers) hasReplaced(own, service string, ours *offer) bool {
	for host, theirs := range p.Rivals[service] {
		if host == own || overlap(theirs.sets, ours.sets) {
			continue
		}
		if theirs.created < ours.created || (p.serves(theirs) && overlap(theirs.hosts, ours.hosts)) {
			return true
		}
	}
	return false
}

// disagreements describes the hosts whose different labels for a service win over ours.
func (p *Peers) disagreements(own, service string, ours *offer) (texts []string) {
	written := p.Rivals[service][own]
	if written == nil || written.created != ours.created {
		return nil
	}
	for _, host := range slices.Sorted(maps.Keys(p.Rivals[service])) {
		theirs := p.Rivals[service][host]
		wins := theirs.created+host+"." < ours.created+own+"." // like the route table, it breaks ties by name
		if wins && theirs.content != written.content && overlap(theirs.hosts, ours.hosts) {
			const format = "the host %s has other labels for the service %s; they are newer, so they win where both match"
			texts = append(texts, fmt.Sprintf(format, host, service))
		}
	}
	return texts
}

// abandoned describes the routes without containers that no running host can withdraw, by host name.
func (p *Peers) abandoned(own *Plan) map[string][]string {
	isRunning := map[string]bool{component(own.settings.Host): true}
	for _, source := range p.Running {
		isRunning[component(source)] = true
	}
	texts := map[string][]string{}
	for service, offers := range p.Rivals {
		for host, o := range offers {
			isServedHere := slices.ContainsFunc(o.sets, func(set string) bool { return own.Sets[set] != "" })
			if isRunning[host] ||
				len(o.sets) == 0 ||
				isServedHere ||
				p.serves(o) {
				continue
			}
			text := fmt.Sprintf(
				"the host %s is down, and no container has the labels of its routes for the service %s; "+
					"the requests that these routes win get 503 until that host returns or you remove its routes",
				host,
				service,
			)
			for _, name := range o.hosts {
				texts[name] = append(texts[name], text)
			}
		}
	}
	return texts
}

func overlap(a, b []string) bool {
	return slices.ContainsFunc(a, func(element string) bool { return slices.Contains(b, element) })
}
