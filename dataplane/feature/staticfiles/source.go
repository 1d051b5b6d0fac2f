package staticfiles

import (
	"errors"
	"io/fs"
	"path"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/protocol/problem"
	"github.com/meshgw/meshgw/dataplane/socket"
)

// source is a directory from which one route sends files, for the key files or accel_redirect.
type source struct {
	route   string
	dir     *directory
	lookups chan struct{} // has an element for each request that may be waiting for the disk
}

func (f *fileServer) newSource(route, dir string) source {
	return source{route: route, dir: newDirectory(f, path.Clean(dir)), lookups: make(chan struct{}, maxLookups)}
}

// withETag returns f with the ETag for a request. The caller must hold an element of lookups.
func (s *source) withETag(x *exchange.Exchange, f *file) *file {
	if !f.isLarge() {
		return f
	}
	<-s.lookups // waiting for the hasher holds no thread, and must not delay the requests for other files
	defer func() { s.lookups <- struct{}{} }()
	return s.dir.hasher.withETag(s.dir, f, x.Fields)
}

// problemOf returns the error response for a file that cannot be sent. Clients read its text, so only the
// log has paths.
func (s *source) problemOf(x *exchange.Exchange, err error) problem.Error {
	notFound := problem.Error{Code: problem.FileNotFound, Detail: "The file does not exist."}
	switch {
	case socket.OutOfDescriptors(err):
		return problem.Error{Code: problem.Overloaded, Detail: "The gateway is out of file descriptors."}
	case errors.Is(err, errNoDirectory) || !s.dir.exists(): // the watcher logs the cause
		return problem.Error{
			Code:   problem.FileUnreadable,
			Status: 503,
			Detail: "The directory of the route is not available on this node.",
		}
	case errors.Is(err, errNotFound), errors.Is(err, errIsDirectory), errors.Is(err, errNotRegular):
		return notFound
	case errors.Is(err, errNotHTML):
		notFound.Detail += " The route's fallback is only sent to requests that accept text/html."
		return notFound
	case errors.Is(err, errRefused):
		notFound.Detail = "Names that begin with a dot or contain an encoded slash are not served."
		return notFound
	}
	s.logFailure(x, err)
	switch {
	case errors.Is(err, errLink):
		return notFound
	case errors.Is(err, fs.ErrPermission):
		return problem.Error{
			Code:   problem.FileUnreadable,
			Status: 403,
			Detail: "The gateway has no permission to read the file.",
		}
	}
	return problem.Error{Code: problem.FileUnreadable, Detail: "The gateway could not read the file."}
}

func (s *source) logFailure(x *exchange.Exchange, err error) {
	s.dir.log.Warn().
		Err(err).
		Str("route", s.route).
		Str("dir", s.dir.path).
		Bytes("path", x.Path).
		Msg("cannot serve a static file")
}
