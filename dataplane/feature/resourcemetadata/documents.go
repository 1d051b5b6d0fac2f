package resourcemetadata

import (
	"encoding/json"
	"net/http"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/dataplane/credentials"
	"github.com/meshgw/meshgw/dataplane/feature"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/routetable"
)

// documents are the documents of all hosts, by canonical path.
type documents map[string][]*document

// document is the metadata of one audience. It combines all routes and methods that have this audience.
type document struct {
	Resource             string   `json:"resource"`
	AuthorizationServers []string `json:"authorization_servers"`
	Scopes               []string `json:"scopes_supported,omitempty"`
	BearerMethods        []string `json:"bearer_methods_supported"`

	address  routetable.MetadataAddress
	response *feature.Response
}

func documentsOf(table *routetable.Table) documents {
	all := documents{}
	byAudience := map[string]*document{}
	for _, rule := range table.DeclaredRoutes() {
		for i := range rule.Auth {
			resource, ok := routetable.ProtectedResourceOf(&rule.Auth[i])
			if !ok {
				continue
			}
			address, ok := resource.Address()
			if !ok || !rule.Spec.ServesHost(address.Host) { // a route must not name the issuers of another host
				continue
			}
			d := byAudience[resource.Audience]
			if d == nil {
				d = &document{Resource: resource.Audience, BearerMethods: []string{"header"}, address: address}
				byAudience[resource.Audience] = d
				all[address.Path] = append(all[address.Path], d)
			}
			d.add(resource)
		}
	}
	for _, d := range byAudience {
		d.encode()
	}
	return all
}

func (d *document) add(resource routetable.ProtectedResource) {
	d.AuthorizationServers = appendNew(d.AuthorizationServers, resource.Issuer)
	for _, scopes := range credentials.ScopesToRequest(resource.Require) {
		d.Scopes = appendNew(d.Scopes, strings.Fields(scopes)...)
	}
}

func (d *document) encode() {
	body, _ := json.Marshal(d) // strings always encode
	d.response = &feature.Response{
		Status: http.StatusOK,
		Fields: message.Append(openToAllOrigins(), "content-type", []byte("application/json")),
		Body:   append(body, '\n'),
	}
}

// choose returns the first document for a canonical host, or nil. The port only decides between several documents,
// because a load balancer may have changed it.
func choose(candidates []*document, host []byte, port int) (chosen *document) {
	for _, d := range candidates {
		switch {
		case d.address.Host != string(host):
		case d.address.Port == port:
			return d
		case chosen == nil:
			chosen = d
		}
	}
	return chosen
}

func appendNew(list []string, values ...string) []string {
	for _, value := range values {
		if !slices.Contains(list, value) {
			list = append(list, value)
		}
	}
	return list
}
