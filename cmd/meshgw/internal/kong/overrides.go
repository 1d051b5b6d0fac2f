package kong

import (
	"errors"
	"slices"

	"go.yaml.in/yaml/v4"
)

// Kong has two ways to give a consumer group its own rate-limiting-advanced, and decK nests both in the group. A plugin
// that is scoped to the group applies on every route. An override is the older way: it only replaces the limit of a
// plugin that has enforce_consumer_groups and lists the group.

const advancedPlugin = "rate-limiting-advanced"

// groupEnforcement is the part of rate-limiting-advanced that selects the overrides.
type groupEnforcement struct {
	IsEnforced bool     `yaml:"enforce_consumer_groups"`
	Groups     []string `yaml:"consumer_groups"`
}

// advancedWindows is the part of rate-limiting-advanced that an override replaces.
type advancedWindows struct {
	Limit      []float64
	WindowSize []float64 `yaml:"window_size"`
}

// resolveOverrides moves the overrides from d.Plugins to their groups, and links each plugin to the groups that it
// enforces.
func (d *document) resolveOverrides(x index) {
	usesOverrides := d.Info.HasOverrides
	isEnforced := map[*consumerGroup]bool{}
	for _, p := range d.Plugins {
		var c groupEnforcement
		config, _ := d.settings(p)
		if p.Name != advancedPlugin || config.Decode(&c) != nil {
			continue // the conversion of the plugin reports the error
		}
		usesOverrides = usesOverrides || c.IsEnforced || len(c.Groups) > 0
		for _, name := range c.Groups {
			if g := x.groups[name]; g != nil && c.IsEnforced {
				p.enforced = append(p.enforced, g)
				isEnforced[g] = true
			}
		}
	}
	if !usesOverrides {
		return
	}
	for _, g := range d.ConsumerGroups {
		n := slices.IndexFunc(g.Plugins, func(p *plugin) bool {
			isOfGroup := p.Name == advancedPlugin && p.scope == scope{group: g} && !disabled(p.Enabled)
			return isOfGroup && (isEnforced[g] || d.hasOnlyOverrideFields(p))
		})
		if n >= 0 {
			g.override = g.Plugins[n]
		}
	}
	d.Plugins = slices.DeleteFunc(d.Plugins, func(p *plugin) bool {
		return p.scope.group != nil && p.scope.group.override == p
	})
}

// hasOnlyOverrideFields reports whether a plugin lacks the fields, such as namespace, that an override cannot have.
func (d *document) hasOnlyOverrideFields(p *plugin) bool {
	var fields map[string]yaml.Node
	if config, _ := d.settings(p); config.Decode(&fields) != nil {
		return false
	}
	for _, name := range []string{"limit", "window_size", "window_type", "retry_after_jitter_max"} {
		delete(fields, name)
	}
	return len(fields) == 0
}

// addOverrides makes a variant of p for each group that overrides its limit.
func (all *plugins) addOverrides(p *plugin) {
	for _, g := range p.enforced {
		if g.override == nil {
			continue
		}
		variant := *p
		variant.scope.group = g
		variant.override = g.override
		all.variants[groupPlugin{g, p}] = &variant
		all.consumerSpecific[p.Name] = true
		all.groups[g] = true
	}
}

type groupPlugin struct {
	group  *consumerGroup
	plugin *plugin
}

// variantFor returns p as it applies to a consumer, who may be nil. Only the first of the consumer's groups in the
// plugin's list counts, even if that group has no override.
func (all *plugins) variantFor(p *plugin, c *consumer) *plugin {
	if c == nil {
		return p
	}
	n := slices.IndexFunc(p.enforced, func(g *consumerGroup) bool { return slices.Contains(c.in, g) })
	if n < 0 || p.enforced[n].override == nil {
		return p
	}
	return all.variants[groupPlugin{p.enforced[n], p}]
}

// readOverride returns the windows of a group's override.
func (i *importer) readOverride(override *plugin) (advancedWindows, error) {
	var c struct {
		advancedWindows `yaml:",inline"`
		Rest            unknownFields `yaml:",inline"`
	}
	if err := i.read(override, &c); err != nil {
		return advancedWindows{}, err
	}
	if len(c.Limit) == 0 {
		return advancedWindows{}, errors.New("its limit is not in the file")
	}
	return c.advancedWindows, i.rejectMissing(c.Rest, "window_size")
}

// noteUnusedOverrides reports the overrides that no plugin enforces.
func (i *importer) noteUnusedOverrides() {
	isUsed := map[*consumerGroup]bool{}
	for used := range i.plugins.variants {
		isUsed[used.group] = true
	}
	for _, g := range i.doc.ConsumerGroups {
		if g.override != nil && !isUsed[g] {
			i.note(
				"consumer_group/"+g.Name,
				"its %s is not imported: no plugin with enforce_consumer_groups lists the group, so Kong ignores it too",
				advancedPlugin,
			)
		}
	}
}
