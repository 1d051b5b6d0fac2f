package routetable

import (
	"bytes"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/meshgw/meshgw/routetable/check"
)

// Values that may be secret are shown as (hidden:NAME) to those who may only read the table. The name
// identifies the value without revealing it, so that an edit can bring it back.

const hiddenPrefix, hiddenSuffix = "(hidden:", ")"

// HasHidden reports whether a route file has hidden values.
func HasHidden(doc []byte) bool { return bytes.Contains(doc, []byte(hiddenPrefix)) }

// Hide replaces the values of o that may be secret:
//   - the values of headers that endpoints get, and of response headers that are named like credentials;
//   - the values that headers, queries, cookies and Envoy descriptors must have to match;
//   - the queries of URLs that nodes request, and user:password@ in any URL;
//   - the query of a rewrite, and the text that a health check sends;
//   - the values that a feature names as its secrets.
//
// name returns a short name of a value.
func Hide(o Object, name func(value string) string) {
	eachSecret(o, func(_, value string) string {
		if isPlaceholder(value) {
			return value
		}
		return hidden(value, name)
	})
}

func hidden(value string, name func(value string) string) string {
	return hiddenPrefix + name(value) + hiddenSuffix
}

// HasPassword reports whether text has a value of s that is most likely a password, by the name of its
// header or query parameter.
func (s *Spec) HasPassword(text string) (found bool) {
	objects := s.Objects()
	for o := range objects.All {
		eachSecret(o, func(field, value string) string {
			if !found {
				found = !isPlaceholder(value) && isPasswordField(field) && strings.Contains(text, value)
			}
			return value
		})
	}
	return found
}

func isPasswordField(field string) bool {
	name := strings.ToLower(field[strings.LastIndexByte(field, '.')+1:])
	hints := []string{"authorization", "cookie", "key", "token", "secret", "password"}
	return slices.ContainsFunc(hints, func(word string) bool { return strings.Contains(name, word) })
}

// Reveal is the reverse of Hide for all objects of s: it restores each hidden value from the object of
// the same name in the table that old returns. It returns an error for each value that this object does
// not have.
func (s *Spec) Reveal(old func() *Spec, name func(value string) string) Problems {
	var before map[ID]Object
	var unknown Problems
	index := map[string]int{}
	objects := s.Objects()
	for o := range objects.All {
		id := o.ID()
		place := check.Element(id.Kind+"s", index[id.Kind]) + "."
		index[id.Kind]++
		var known map[string]string // by their hidden form
		eachSecret(o, func(field, value string) string {
			if !strings.HasPrefix(value, hiddenPrefix) || !strings.HasSuffix(value, hiddenSuffix) {
				return value
			}
			if before == nil {
				before = byID(old())
			}
			if known == nil {
				known = secretsOf(before[id], name)
			}
			secret, found := known[value]
			if !found {
				unknown = append(unknown, Problem{
					Path:    place + field,
					Object:  id.String(),
					Message: value + " stands for a value that was hidden when the table was exported, and is not known here: replace it with the real value",
				})
			}
			return secret
		})
	}
	return unknown
}

func byID(s *Spec) map[ID]Object {
	all := map[ID]Object{}
	objects := s.Objects()
	for o := range objects.All {
		all[o.ID()] = o
	}
	return all
}

// secretsOf returns the values of o that Hide replaces, by what it replaces them with. o may be nil.
func secretsOf(o Object, name func(value string) string) map[string]string {
	all := map[string]string{}
	eachSecret(o, func(_, value string) string {
		all[hidden(value, name)] = value
		return value
	})
	return all
}

// isPlaceholder reports whether a value is only a placeholder, such as ${request.id}.
func isPlaceholder(value string) bool {
	parts, _, err := parseTemplate(value, pageRequestVariables())
	return err == nil && len(parts) == 1 && parts[0].Variable != NoVariable
}

// eachSecret calls replace with each value of o that may be secret, and the field that has it. The
// result replaces the value. o may be nil.
func eachSecret(o Object, replace func(field, value string) string) {
	if o == nil {
		return
	}
	switch o := o.(type) {
	case *Route:
		routeSecrets(o, replace)
	case *Upstream:
		if d := o.OnDemand; d != nil {
			secretQuery("on_demand.start", &d.Start, replace)
			secretQuery("on_demand.stop", &d.Stop, replace)
		}
		if h := o.HealthCheck; h != nil {
			secretQuery("health_check.path", &h.Path, replace)
			if h.Send != "" {
				h.Send = replace("health_check.send", h.Send)
			}
			if h.Headers != nil {
				secretHeaders("health_check.headers", *h.Headers, replace)
			}
		}
	case *Team:
		for i := range o.Areas {
			r := o.Areas[i].asRoute(o)
			at := check.Element("areas", i) + "."
			routeSecrets(r, func(field, value string) string { return replace(at+field, value) })
			if r.TLSAsk != o.Areas[i].TLSAsk { // other goroutines may read an object that is only searched
				o.Areas[i].TLSAsk = r.TLSAsk
			}
		}
	case *Tenant:
		if id := o.Identify; id != nil && id.Value != "" {
			id.Value = replace("identify.value", id.Value)
		}
	case *Limit:
		if o.Descriptor != nil {
			secretEntries("descriptor.entries", o.Descriptor.Entries, replace)
			secretEntries("descriptor.shared", o.Descriptor.Shared, replace)
		}
	}
	eachUserinfo(o, replace)
}

func routeSecrets(o *Route, replace func(field, value string) string) {
	for i := range o.Match {
		at := check.Element("match", i)
		secretConditions(at+".headers", o.Match[i].Headers, replace)
		secretConditions(at+".query", o.Match[i].Query, replace)
		secretConditions(at+".cookies", o.Match[i].Cookies, replace)
	}
	secretQuery("tls_ask", &o.TLSAsk, replace)
	secretOps("request_headers", o.RequestHeaders, replace)
	if w := o.Rewrite; w != nil && valueOr(w.Query, "") != "" {
		*w.Query = replace("rewrite.query", *w.Query)
	}
	for i := range o.Split {
		at := check.Element("split", i) + "."
		secretOps(at+"request_headers", o.Split[i].RequestHeaders, replace)
		responseSecrets(at, o.Split[i].ResponseHeaders, o.Split[i].Respond, replace)
	}
	for i := range o.Auth {
		at := check.Element("auth", i)
		authFeatures.secrets(at, &o.Auth[i], replace)
		if jwt := o.Auth[i].JWT; jwt != nil {
			secretQuery(at+".jwt.jwks", &jwt.JWKS, replace)
			secretQuery(at+".jwt.discovery_url", &jwt.DiscoveryURL, replace)
		}
		if forward := o.Auth[i].Forward; forward != nil {
			secretQuery(at+".forward.url", &forward.URL, replace)
			secretOps(at+".forward.request_headers", forward.RequestHeaders, replace)
		}
	}
	for i := range o.ErrorPages {
		secretOps(check.Element("error_pages", i)+".request_headers", o.ErrorPages[i].RequestHeaders, replace)
	}
	for i := range o.Gather {
		secretQuery(check.Element("gather", i)+".path", &o.Gather[i].Path, replace)
	}
	routeFeatures.secrets("", o, replace)
	responseSecrets("", o.ResponseHeaders, o.Respond, replace)
}

// responseSecrets treats only those response headers as secret that are named like credentials, such as Set-Cookie.
func responseSecrets(at string, ops *HeaderOps, fixed *Respond, replace func(field, value string) string) {
	credentials := func(field, value string) string {
		if !isPasswordField(field) {
			return value
		}
		return replace(field, value)
	}
	secretOps(at+"response_headers", ops, credentials)
	if fixed != nil {
		secretHeaders(at+"respond.headers", fixed.Headers, credentials)
	}
}

// secretEntries treats the values in the entries of a descriptor as secret, except for client addresses.
func secretEntries(at string, entries []string, replace func(field, value string) string) {
	for i, entry := range entries {
		if key, value, _ := strings.Cut(entry, "="); value != "" && !strings.HasSuffix(key, "remote_address") {
			entries[i] = key + "=" + replace(check.Element(at, i), value)
		}
	}
}

func secretConditions(at string, list []NameValue, replace func(field, value string) string) {
	for i := range list {
		if v := &list[i]; v.Value != "" {
			v.Value = replace(check.Element(at, i)+".value", v.Value)
		}
		if v := &list[i]; v.ValueRegex != "" {
			v.ValueRegex = replace(check.Element(at, i)+".value_regex", v.ValueRegex)
		}
	}
}

func secretOps(at string, ops *HeaderOps, replace func(field, value string) string) {
	if ops != nil {
		secretHeaders(at+".set", ops.Set, replace)
		secretHeaders(at+".add", ops.Add, replace)
		secretHeaders(at+".set_if_absent", ops.SetIfAbsent, replace)
		for i := range ops.ByStatus {
			secretOps(check.Element(at+".by_status", i), ops.ByStatus[i].ops(), replace)
		}
	}
}

func secretHeaders(at string, values map[string]string, replace func(field, value string) string) {
	for _, name := range slices.Sorted(maps.Keys(values)) {
		if values[name] != "" {
			values[name] = replace(at+"."+name, values[name])
		}
	}
}

// secretQuery treats the query of a URL or path as secret: some issuers want a key there.
func secretQuery(at string, address *string, replace func(field, value string) string) {
	if path, query, _ := strings.Cut(*address, "?"); query != "" {
		*address = path + "?" + replace(at, query)
	}
}

// userinfo matches the user:password@ of a URL, with the two slashes before it.
var userinfo = regexp.MustCompile(`//[^/?#\s"<>]+@`)

// eachUserinfo calls replace with the user:password of each URL in o, and the field that has it. The
// result replaces it. Every string of o is searched, so that no field that takes a URL can be forgotten.
func eachUserinfo(o Object, replace func(field, value string) string) {
	w := userinfoWalk{replace: replace, path: make([]pathStep, 0, 8)}
	w.visit(reflect.ValueOf(o))
}

// userinfoWalk visits the strings of an object. It builds the name of a field only if the field has a URL with userinfo.
type userinfoWalk struct {
	replace func(field, value string) string
	path    []pathStep
}

// pathStep is a field of the struct type in, a key of a map, or else an index of a list.
type pathStep struct {
	in    reflect.Type
	key   string
	index int
}

func (w *userinfoWalk) visit(v reflect.Value) {
	switch kind := v.Kind(); {
	case kind == reflect.Pointer && !v.IsNil():
		w.visit(v.Elem())
	case kind == reflect.Struct:
		for i := range v.NumField() {
			w.visitAt(pathStep{in: v.Type(), index: i}, v.Field(i))
		}
	case kind == reflect.Slice:
		for i := range v.Len() {
			w.visitAt(pathStep{index: i}, v.Index(i))
		}
	case kind == reflect.Map:
		for key, value := range v.Seq2() {
			changed := reflect.New(value.Type()).Elem() // the elements of a map cannot be set in place
			changed.Set(value)
			w.visitAt(pathStep{key: key.String()}, changed)
			if !reflect.DeepEqual(changed.Interface(), value.Interface()) {
				v.SetMapIndex(key, changed)
			}
		}
	case kind == reflect.String && v.CanSet() && strings.Contains(v.String(), "@"):
		v.SetString(userinfo.ReplaceAllStringFunc(v.String(), func(found string) string {
			return "//" + w.replace(w.field(), found[len("//"):len(found)-len("@")]) + "@"
		}))
	}
}

func (w *userinfoWalk) visitAt(step pathStep, v reflect.Value) {
	w.path = append(w.path, step)
	w.visit(v)
	w.path = w.path[:len(w.path)-1]
}

// field returns the name of the current field, such as auth[0].forward.url.
func (w *userinfoWalk) field() string {
	var b strings.Builder
	for _, step := range w.path {
		switch {
		case step.in != nil:
			name, _, _ := strings.Cut(step.in.Field(step.index).Tag.Get("json"), ",")
			b.WriteString("." + name)
		case step.key != "":
			b.WriteString("." + step.key)
		default:
			b.WriteString("[" + strconv.Itoa(step.index) + "]")
		}
	}
	return strings.TrimPrefix(b.String(), ".")
}
