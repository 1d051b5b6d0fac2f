package kong

import (
	"errors"
	"fmt"
	"strings"

	"github.com/meshgw/meshgw/routetable"
)

// plugin converts a plugin that applies to all clients of a route. If it cannot be
// converted and may reject clients, the route is closed.
func (i *importer) plugin(a *action, p *plugin) {
	if known := i.kinds[p.Name]; known.harmless {
		text := "not imported: " + known.instead
		if p.scope.route != nil { // else the note is about the plugin
			text = p.Name + ": " + text
		}
		if known.instead != "" {
			i.note(i.noteObject(a, p), "%s", text)
		}
		return
	}
	if err := i.apply(a, p); err != nil {
		i.closeRoute(a, "plugin "+p.Name+": "+err.Error())
	}
}

// noteObject returns the object for notes about a plugin: the route, or the plugin itself if
// it applies to several routes.
func (i *importer) noteObject(a *action, p *plugin) string {
	if p.scope.route != nil {
		return a.object
	}
	return "plugin/" + p.Name
}

var errUnknown = errors.New("it may control access and cannot be imported")

func (i *importer) apply(a *action, p *plugin) error {
	known := i.kinds[p.Name]
	isBesideKeys := known.login && i.plugins.inForce("key-auth", a.route, nil) != nil
	if known.convert == nil || isBesideKeys {
		if i.isOneOfSeveralLogins(a, p) {
			hint := strings.TrimSuffix(": "+known.instead, ": ")
			i.note(a.object, "plugin %s is an alternative to key-auth and is not imported%s", p.Name, hint)
			return nil
		}
		if isBesideKeys {
			return errors.New(
				"it asks for credentials besides a key, but any one method of auth is enough here; use auth: [{forward: {url: ...}}] to check both",
			)
		}
		if known.instead != "" {
			return errors.New(errUnknown.Error() + "; use " + known.instead)
		}
		return errUnknown
	}
	if p.duplicate {
		return errors.New("it is defined twice for the same requests, which Kong rejects")
	}
	if unknown := i.describeUnknown(i.noteObject(a, p), p.Rest, pluginAdvice()); len(unknown) > 0 {
		return errors.New(strings.Join(unknown, ", "))
	}
	return known.convert(i, a, p)
}

// isOneOfSeveralLogins reports whether a client may choose between p and key-auth. This is
// so if both have an anonymous consumer.
func (i *importer) isOneOfSeveralLogins(a *action, p *plugin) bool {
	anonymous := func(p *plugin) bool {
		config, known := i.doc.settings(p)
		name := ""
		return known && decode(followAlias(&config), &name, "anonymous") == nil && name != ""
	}
	keys := i.plugins.inForce("key-auth", a.route, nil)
	if !i.kinds[p.Name].login || keys == nil {
		return false
	}
	return anonymous(p) && anonymous(keys)
}

// read decodes the configuration of a plugin into c.
func (i *importer) read(p *plugin, c any) error {
	config, known := i.doc.settings(p)
	if !known {
		return errors.New("its _config " + p.SharedConfig + " is not in the file")
	}
	if isEmpty(&config) {
		return nil
	}
	if err := config.Decode(c); err != nil {
		first := problemsOf(err)[0]
		return fmt.Errorf("line %d: %s", first.Line, first.Message)
	}
	return nil
}

// ipRestriction converts the plugin that filters clients by address.
func (i *importer) ipRestriction(a *action, p *plugin) error {
	var c struct {
		Allow, Deny, Whitelist, Blacklist []string
		Status                            int
		Message                           string
		Rest                              unknownFields `yaml:",inline"`
	}
	if err := i.read(p, &c); err != nil {
		return err
	}
	if err := i.rejectUnknown(c.Rest, nil); err != nil {
		return err
	}
	if (c.Status != 0 && c.Status != 403) || c.Message != "" {
		i.note(
			a.object,
			"ip-restriction: rejected clients get 403; to change the text, use error_pages: [{on: [denied], body: ...}]",
		)
	}
	allow := append(c.Allow, c.Whitelist...)
	deny := append(c.Deny, c.Blacklist...)
	if len(allow)+len(deny) == 0 {
		return errors.New("it has neither allow nor deny")
	}
	if len(allow) > 0 {
		a.to.Allow = &routetable.CIDRs{CIDRs: allow}
	}
	if len(deny) > 0 {
		a.to.Deny = &routetable.CIDRs{CIDRs: deny}
	}
	return nil
}

// rejectUnknown returns an error if a plugin that may reject clients has fields that are not
// known to be harmless.
func (i *importer) rejectUnknown(unknown unknownFields, harmless advice) error {
	if why := i.describeUnknown("", unknown, harmless); len(why) > 0 {
		return errors.New(strings.Join(why, ", "))
	}
	return nil
}

// rejectMissing returns an error if one of the named fields refers to a value outside the file.
func (i *importer) rejectMissing(rest unknownFields, names ...string) error {
	missing := unknownFields{}
	for _, name := range names {
		if value, isMissing := rest[notInFile+name]; isMissing {
			missing[notInFile+name] = value
		}
	}
	return i.rejectUnknown(missing, nil)
}

// noteUnknown adds notes for unknown fields of a plugin that never rejects a client.
func (i *importer) noteUnknown(a *action, p *plugin, unknown unknownFields, known advice) {
	for _, why := range i.describeUnknown(i.noteObject(a, p), unknown, known) {
		i.note(i.noteObject(a, p), "%s: %s", p.Name, why)
	}
}

// sizeLimiting converts the limit for request bodies.
func (i *importer) sizeLimiting(a *action, p *plugin) error {
	c := struct {
		Size    int64         `yaml:"allowed_payload_size"`
		Unit    string        `yaml:"size_unit"`
		Require bool          `yaml:"require_content_length"`
		Rest    unknownFields `yaml:",inline"`
	}{Size: 128, Unit: "megabytes"}
	if err := i.read(p, &c); err != nil {
		return err
	}
	unit := map[string]int64{"megabytes": 1 << 20, "kilobytes": 1 << 10, "bytes": 1}[c.Unit]
	if unit == 0 || c.Size <= 0 || c.Size > 1<<40 {
		return errors.New("its size is not valid in meshgw")
	}
	if c.Require {
		i.note(
			a.object,
			"require_content_length is not supported: bodies of unknown length are accepted up to the same size",
		)
	}
	a.to.MaxBody = new(routetable.Bytes(c.Size * unit))
	return i.rejectUnknown(c.Rest, nil)
}
