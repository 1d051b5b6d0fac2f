package routes

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/settings"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/replica"
	"github.com/meshgw/meshgw/routetable/routefile"
)

// DocumentForReaders is Document for callers who may not see secrets. Apply restores what is hidden.
func (r *Routes) DocumentForReaders(version string, asJSON bool) (doc []byte, of api.RoutesVersion, err error) {
	return r.document(version, asJSON, r.hide)
}

// hide replaces the values of o that may be secret.
func (r *Routes) hide(o routetable.Object) { routetable.Hide(o, r.nameOf) }

// reveal restores the hidden values of a route file from the current table. If there are any, it adds
// the condition to the edit that this table is still the current one. A restricted edit gets no values back:
// its author could have them quoted in an error, or sent to an upstream of its own. The same goes for a caller who
// only reads. A team gets back only the values of its own objects.
func (r *Routes) reveal(file *routefile.File, e *replica.Edit, isReader bool) error {
	if !file.MayHaveHidden() {
		return nil
	}
	if e.Restricted != nil || isReader {
		return refuseHidden(file)
	}
	version, _ := r.store.Newest()
	read := false
	unknown := file.Spec.Reveal(func() *routetable.Spec { read = true; return r.specOf(e.Team) }, r.nameOf)
	if len(unknown) > 0 {
		return file.Locate(unknown)
	}
	if read && e.IfVersion.IsZero() && e.IfDigest == "" {
		e.IfVersion = version
	}
	return nil
}

// refuseHidden returns an error for each hidden value of a route file. A watched file must have none: it is
// read again and again, and the table may have other values by then.
func refuseHidden(file *routefile.File) error {
	if !file.MayHaveHidden() {
		return nil
	}
	if hidden := file.Spec.Reveal(func() *routetable.Spec { return new(routetable.Spec) }, nil); len(hidden) > 0 {
		return file.Locate(hidden)
	}
	return nil
}

// warnExposed warns once of each password file and private key of a table that other users can read.
func (r *Routes) warnExposed(table *routetable.Table) {
	for _, rule := range table.CompiledRoutes() {
		for _, a := range rule.Auth {
			if a.Basic != nil {
				r.warnIfExposed("password file", a.Basic.File)
			}
		}
	}
	for _, service := range table.CompiledUpstreams() {
		r.warnIfExposed("key", service.TLS.Key)
	}
}

func (r *Routes) warnIfExposed(what, path string) {
	if path == "" || r.checked[path] {
		return
	}
	r.checked[path] = true
	if advice := settings.Exposed(path); advice != "" {
		r.log.Warn().Msg(what + " " + path + " can be read by other users: " + advice)
	}
}

// warnExposed warns of route files with passwords, and of files that have one for them, that other users
// can read.
func (f *routeFile) warnExposed(read readFiles, file *routefile.File) {
	var exposed []string
	for _, s := range read.sources {
		if f.path != upstreamFlag && file.Spec.HasPassword(string(s.Data)) {
			exposed = append(exposed, s.Name)
		}
	}
	for _, path := range append(exposed, routefile.FilesIn(read.sources)...) {
		if advice := settings.Exposed(path); advice != "" {
			f.log.Warn().Msg("the file " + path + " has passwords of routes and can be read by other users: " + advice)
		}
	}
}

// nameOf returns a name for a secret, which is the same on all nodes. It has a key of the mesh, so that
// nobody can find a short secret by trying.
func (r *Routes) nameOf(secret string) string {
	key := r.cfg.Secret()
	mac := hmac.New(sha256.New, key[:])
	_, _ = mac.Write([]byte("hidden value " + secret)) // never fails
	return hex.EncodeToString(mac.Sum(nil)[:4])
}

// edited returns an object, as JSON, after edit has changed it; nil if it cannot be read.
func edited(kind string, content json.RawMessage, edit func(routetable.Object)) json.RawMessage {
	o := routetable.NewObject(kind)
	if content == nil || o == nil || json.Unmarshal(content, o) != nil {
		return nil
	}
	edit(o)
	after, err := json.Marshal(o)
	if err != nil {
		return nil
	}
	return after
}
