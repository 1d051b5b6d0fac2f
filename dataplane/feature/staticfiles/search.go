package staticfiles

import (
	"os"

	"golang.org/x/sys/unix"
)

// search finds the files for one request. It keeps each file open that it had to read, so that the request can send
// that version even if the file grows or is replaced meanwhile.
type search struct {
	*directory
	reopens bool // open every file, even if it is in the cache
	held    []heldFile
}

type heldFile struct {
	version version
	opened  *os.File
}

// find returns the current version of the file with the given name.
func (s *search) find(name string) (*file, error) {
	var st unix.Stat_t
	path := s.pathOf(name)
	err := unix.Stat(path, &st)
	if isAbsent(err) {
		return nil, errNotFound
	}
	if f := s.cache.get(path, versionOf(&st)); err == nil && f != nil && !s.reopens {
		return f, nil
	}
	opened, v, err := s.openConfined(name)
	if err != nil {
		return nil, err
	}
	s.held = append(s.held, heldFile{v, opened})
	return s.load(name, opened, v)
}

// take returns f as an open file, which the caller must close. It returns errChanged if f's bytes are gone.
func (s *search) take(f *file) (*os.File, error) {
	for i, h := range s.held {
		if h.version != f.version || h.opened == nil {
			continue
		}
		if now, err := statRegular(h.opened); err != nil || now.size < f.size {
			return nil, errChanged
		}
		s.held[i].opened = nil
		return h.opened, nil
	}
	return s.open(f)
}

// close closes the files that were not taken.
func (s *search) close() {
	for _, h := range s.held {
		if h.opened != nil {
			_ = h.opened.Close()
		}
	}
}
