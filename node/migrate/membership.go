package migrate

import "github.com/meshgw/meshgw/node/enroll/membership"

// recordMembership saves who an enrolled node is, so that it no longer depends on its settings file.
func recordMembership(env Env) error {
	cfg := env.Settings
	if cfg == nil || !cfg.MeshTLS.Auto || env.Dir.Exists(membership.File) {
		return nil
	}
	record := membership.Record{
		Seeds: cfg.Gossip.Join,
		Settings: map[string]string{
			"node":               cfg.Node.Name,
			"region":             cfg.Node.Region,
			"zone":               cfg.Node.Zone,
			"advertise":          cfg.Gossip.Advertise,
			"bind":               cfg.Gossip.Bind,
			"mesh":               cfg.Listen.Mesh,
			"profile":            cfg.Gossip.Profile,
			"mesh-cert-lifetime": cfg.MeshTLS.Lifetime.String(),
		},
	}
	return env.Dir.Write(membership.File, record.Encode())
}
