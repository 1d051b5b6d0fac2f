package node

import (
	"encoding/json"
	"net/netip"
	"slices"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/dataplane/feature"
	"github.com/meshgw/meshgw/dataplane/feature/bymodel"
	"github.com/meshgw/meshgw/dataplane/feature/cache"
	"github.com/meshgw/meshgw/dataplane/feature/cost"
	"github.com/meshgw/meshgw/dataplane/feature/errorpages"
	"github.com/meshgw/meshgw/dataplane/feature/gather"
	"github.com/meshgw/meshgw/dataplane/feature/httpsredirect"
	"github.com/meshgw/meshgw/dataplane/feature/login"
	"github.com/meshgw/meshgw/dataplane/feature/maintenance"
	"github.com/meshgw/meshgw/dataplane/feature/ondemand"
	"github.com/meshgw/meshgw/dataplane/feature/ratelimits"
	"github.com/meshgw/meshgw/dataplane/feature/regiondrain"
	"github.com/meshgw/meshgw/dataplane/feature/resourcemetadata"
	"github.com/meshgw/meshgw/dataplane/feature/staticfiles"
	"github.com/meshgw/meshgw/routetable"
)

// listFeatures is the list of features, in the order in which their filters run. Actions come last, because no
// filter runs after a filter has responded. Static files are the exception, because they can pass a request on.
func listFeatures(host *feature.Host, n *Node) []feature.Feature {
	return []feature.Feature{
		errorpages.New(host), // first, so that its hook sees the final response
		httpsredirect.New(httpsRedirect(n)),
		maintenance.New(host),
		regiondrain.New(host, topology(n)),
		login.New(host, loginConfig(n)),
		resourcemetadata.New(host),
		ondemand.New(host, onDemandPlane{n}, webhookCaller(n)),
		bymodel.New(host),                               // before the filters that need to know the upstream
		staticfiles.New(host, n.self.Config.FilesRoots), // before the cache, which only sees requests that have no file
		cache.New(host, n.self.Config.CacheSize),        // the last filter that can respond in place of the upstream
		cost.New(host),                                  // after the cache, because a hit costs nothing
		ratelimits.New(host),
		gather.New(host),
	}
}

func httpsRedirect(n *Node) httpsredirect.Config {
	listen := &n.self.Config.Listen
	return httpsredirect.Config{
		On:              listen.RedirectToHTTPS,
		ForLogins:       listen.Secure(),
		Port:            listen.RedirectPort,
		ListenerPort:    n.ports.HTTPSPort,
		HasCertificate:  n.ports.HasCertificate,
		GetsCertificate: n.automatic.GetsCertificate,

		OrdersAtHandshake: n.automatic.OrdersAtHandshake,
	}
}

// features connects the features with the node.
type features struct {
	host feature.Host
	all  []feature.Feature
}

// create makes the features of n. It opens and starts nothing.
func (fs *features) create(n *Node) {
	fs.host = feature.Host{
		Node:   n.self.Config.Node.Name,
		Log:    n.self.Log,
		Now:    n.self.Now,
		Mesh:   featureMesh{n.mesh, n.members, n.calls},
		Envoys: n.AwaitEnvoys,
	}
	fs.all = append(fs.all, listFeatures(&fs.host, n)...)
}

// connect gives the features the data plane.
func (fs *features) connect(proxy feature.Proxy) { fs.host.Proxy = proxy }

func (fs *features) prepare(table, onTrial *routetable.Table) {
	for _, f := range fs.all {
		if f.Prepare != nil {
			f.Prepare(table, onTrial)
		}
	}
}

func (fs *features) lacks(rules []*routetable.CompiledRoute) (all []api.Mistake) {
	for _, f := range fs.all {
		if f.Lacks != nil {
			all = append(all, f.Lacks(rules)...)
		}
	}
	return all
}

func (fs *features) missing(rule *routetable.CompiledRoute) (all []string) {
	for _, f := range fs.all {
		if f.Missing == nil {
			continue
		}
		if reason := f.Missing(rule); reason != "" {
			all = append(all, reason)
		}
	}
	return all
}

func (fs *features) problems() (all []string) {
	for _, f := range fs.all {
		if f.Problems != nil {
			all = append(all, f.Problems()...)
		}
	}
	return all
}

func (fs *features) explain(host, path []byte, client netip.Addr) string {
	for _, f := range fs.all {
		if f.Explain == nil {
			continue
		}
		if text := f.Explain(host, path, client); text != "" {
			return text
		}
	}
	return ""
}

func (fs *features) diverts(rule *routetable.CompiledRoute) bool {
	return slices.ContainsFunc(fs.all, func(f feature.Feature) bool { return f.Diverts != nil && f.Diverts(rule) })
}

// status returns the value of api.Status.Features.
func (fs *features) status() map[string]json.RawMessage {
	all := map[string]json.RawMessage{}
	for _, f := range fs.all {
		if f.Status == nil {
			continue
		}
		switch data, err := json.Marshal(f.Status()); {
		case err != nil:
			fs.host.Log.Error().Err(err).Msgf("could not encode the status of the feature %s", f.Name)
		case string(data) != "null":
			all[f.Name] = data
		}
	}
	return all
}
