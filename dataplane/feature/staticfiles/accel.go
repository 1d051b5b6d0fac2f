package staticfiles

import (
	"bytes"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/feature"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
)

// accel is the filter of a route with accel_redirect.
type accel struct {
	locations []*location    // the longest prefix comes first
	site      feature.Filter // serves the route's files with pass_missing first; may be nil
}

// location is a directory with the prefix by which the upstream names its files.
type location struct {
	source
	prefix string // decoded, with a final slash
}

func (a *accel) add(pathPrefix string, from source) {
	prefix, _ := url.PathUnescape(pathPrefix) // the path has been validated
	a.locations = append(a.locations, &location{source: from, prefix: strings.TrimSuffix(prefix, "/") + "/"})
	slices.SortStableFunc(a.locations, func(l, o *location) int { return len(o.prefix) - len(l.prefix) })
}

// locationOf returns the location with the longest prefix of a value of X-Accel-Redirect. If no prefix matches, it returns
// the last location, whose fileName then refuses the value.
func (a *accel) locationOf(target string) *location {
	decoded, _ := url.PathUnescape(target)
	for _, l := range a.locations {
		if strings.HasPrefix(decoded, l.prefix) {
			return l
		}
	}
	return a.locations[len(a.locations)-1]
}

// Request implements feature.Filter.
func (a *accel) Request(x *exchange.Exchange) (*feature.Response, feature.Hook) {
	if a.site != nil {
		if response, hook := a.site.Request(x); response != nil || x.Result.Problem != nil {
			return response, hook
		}
	}
	return nil, &download{accel: a}
}

// fileName returns the name of the file that a value of X-Accel-Redirect selects, without its query. It returns false
// unless the value is a clean path below the prefix.
func (l *location) fileName(target string) (name string, ok bool) {
	decoded, err := url.PathUnescape(target)
	name, hasPrefix := strings.CutPrefix(decoded, l.prefix)
	if err != nil || !hasPrefix || strings.Contains(name, "\x00") {
		return "", false
	}
	isSpecial := func(segment string) bool { return segment == "" || segment == "." || segment == ".." }
	return name, !slices.ContainsFunc(strings.Split(name, "/"), isSpecial)
}

// download is the hook of a request whose response may name a file.
type download struct {
	*location // set when the response has named a file

	accel *accel
	body  feature.Hook // closes the file; nil if no file is open
}

// Response implements feature.Hook.
func (d *download) Response(x *exchange.Exchange) *feature.Response {
	if x.Result.Problem != nil {
		return nil
	}
	from := &x.Attempt.Response
	value, count := message.Named(from.Fields, message.AccelRedirect)
	if count == 0 {
		return nil
	}
	if from.Status/100 != 2 {
		from.Fields = message.DeleteNamed(from.Fields, message.AccelRedirect)
		return nil
	}
	target, _, _ := strings.Cut(string(value), "?")
	d.location = d.accel.locationOf(target)
	kept := keptFields(from.Fields)
	d.dir.host.Proxy.ReleaseUpstream(x)

	name, ok := d.fileName(target)
	if !ok || count > 1 {
		const format = "%w: X-Accel-Redirect must be one path below a path_prefix such as %s, got %q"
		d.reject(x, fmt.Errorf(format, errNotFound, d.prefix, target))
		return nil
	}
	response, err := d.send(x, name)
	if err != nil {
		d.reject(x, fmt.Errorf("the upstream names %q in X-Accel-Redirect: %w", name, err))
	}
	if response == nil {
		return nil
	}
	return withFields(response, kept)
}

// Finish implements feature.Hook.
func (d *download) Finish(x *exchange.Exchange, err error) {
	if d.body != nil {
		d.body.Finish(x, err)
	}
}

// send returns the response with a file. It returns nil without an error if it has rejected the request.
func (d *download) send(x *exchange.Exchange, name string) (*feature.Response, error) {
	d.lookups <- struct{}{}
	defer func() { <-d.lookups }()
	for try := 1; ; try++ {
		response, err := d.serve(x, name, try > 1)
		if !errors.Is(err, errChanged) || try == maxTries {
			return response, err
		}
	}
}

func (d *download) serve(x *exchange.Exchange, name string, isRetry bool) (response *feature.Response, err error) {
	found := search{directory: d.dir, reopens: isRetry}
	defer found.close()
	f, err := found.find(name)
	if err != nil {
		return nil, err
	}
	response, d.body, err = respond(
		x,
		&found,
		d.withETag(x, f),
		labels{mediaType: mediaTypes{}.of(name), private: true},
	)
	return response, err
}

// reject responds with the error for a file that cannot be sent. A missing file is logged too, because the upstream has
// expected it to exist.
func (d *download) reject(x *exchange.Exchange, err error) {
	if errors.Is(err, errNotFound) || errors.Is(err, errIsDirectory) || errors.Is(err, errNotRegular) {
		d.logFailure(x, err)
	}
	x.Result.Reject(d.problemOf(x, err))
}

// keptFields returns copies of the upstream's headers that go with the file. The upstream's validators are not among them,
// because they describe its own empty response.
func keptFields(fields []message.Field) (kept []message.Field) {
	names := [...]string{"content-type", "content-disposition", "cache-control", "expires", "set-cookie", "vary"}
	for _, f := range fields {
		i := slices.IndexFunc(names[:], func(name string) bool { return message.EqualFold(f.Name, name) })
		if i >= 0 && len(f.Value) > 0 {
			kept = appendField(kept, names[i], bytes.Clone(f.Value))
		}
	}
	return kept
}

// withFields returns a response in which the upstream's headers replace the file's headers of the same names. It makes a
// copy, because requests share the response with a small file.
func withFields(response *feature.Response, upstream []message.Field) *feature.Response {
	if response.Status == 304 { // it has no content that a type could describe
		upstream = slices.DeleteFunc(upstream, func(f message.Field) bool { return f.ID == message.ContentType })
	}
	own := *response
	own.Fields = slices.DeleteFunc(slices.Clone(response.Fields), func(f message.Field) bool {
		return slices.ContainsFunc(upstream, func(other message.Field) bool { return bytes.Equal(other.Name, f.Name) })
	})
	own.Fields = append(own.Fields, upstream...)
	return &own
}
