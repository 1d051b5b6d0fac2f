package routes

import (
	"slices"

	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/replica"
)

// restriction returns the restriction for an edit by a token with the role source.
func (r *Routes) restriction() *replica.Restriction {
	own, elsewhere := r.mesh.NodeListeners()
	return &replica.Restriction{SettingsListeners: own, OpenListeners: elsewhere}
}

// GuardedBy returns a route or listener that does not belong to program and that authenticates clients by file.
// The file may be secret:NAME.
func (r *Routes) GuardedBy(file, program string) (id routetable.ID, found bool) {
	table := r.store.Table()
	for _, rule := range slices.Concat(table.AreaRoutes(), table.CompiledRoutes()) {
		for _, a := range rule.Auth {
			hasUsers := a.Basic != nil && a.Basic.File == file
			hasKeys := a.JWT != nil && (a.JWT.JWKS == file || a.JWT.Secret == file)
			isGuarded := hasUsers || hasKeys || a.ProviderCA() == file
			if isGuarded && r.store.ProgramOf(rule.ObjectID()) != program {
				return rule.ObjectID(), true
			}
		}
	}
	for _, l := range table.Listeners() {
		if l.TLS == nil {
			continue
		}
		cas := l.TLS.CAs()
		isGuarded := slices.Contains(append(cas.Files(), cas.RevocationFiles()...), file)
		if isGuarded && r.store.ProgramOf(l.ID()) != program {
			return l.ID(), true
		}
	}
	return id, false
}
