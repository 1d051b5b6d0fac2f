package staticfiles

import (
	"errors"
	"io"
	"path"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/feature"
	"github.com/meshgw/meshgw/dataplane/protocol/problem"
)

// maxNotFoundPage is the size of the largest page for not_found, because the body of an error is held in memory.
const maxNotFoundPage = 1 << 20

var errPageTooLarge = errors.New("the page is larger than 1 MiB")

// notFoundPage implements feature.Feature.ErrorBody. The response remains an error of the gateway, so no cache stores
// it. If the page cannot be read, the client gets the usual body, and the watcher reports the cause.
func (f *fileServer) notFoundPage(x *exchange.Exchange) *feature.Response {
	if x.Result.Problem.Code != problem.FileNotFound || x.Route == nil || x.ErrorPage(x.Result.Problem) != nil {
		return nil
	}
	spec := x.Route.Spec.Files
	if spec == nil || spec.NotFound == "" {
		return nil
	}
	f.pageLookups <- struct{}{}
	defer func() { <-f.pageLookups }()
	s := search{directory: newDirectory(f, path.Clean(spec.Dir))}
	defer s.close()
	page, err := s.find(spec.NotFound[1:])
	if err != nil || page.size > maxNotFoundPage {
		return nil
	}
	if page.size > freeBody && !feature.Reserve(x, int(page.size)) {
		return nil
	}
	content, err := s.readAll(page)
	if err != nil {
		return nil
	}
	mediaType := newMediaTypes(spec.Types).of(page.name)
	return &feature.Response{Status: x.Result.Status, Fields: appendText(nil, "content-type", mediaType), Body: content}
}

func (s *search) readAll(f *file) ([]byte, error) {
	if f.isSmall() {
		return f.content, nil
	}
	opened, err := s.take(f)
	if err != nil {
		return nil, err
	}
	defer func() { _ = opened.Close() }()
	content := make([]byte, f.size)
	_, err = io.ReadFull(io.NewSectionReader(opened, 0, f.size), content)
	return content, err
}
