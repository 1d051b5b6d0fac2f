package archive

import (
	"bytes"
	"fmt"
	"io"
	"slices"

	"github.com/meshgw/meshgw/internal/state/saved"
	"github.com/meshgw/meshgw/quota/billing"
)

// OpenSnapshot returns all months for a backup, which reads them from their files. It checks each file first.
func (a *Archive) OpenSnapshot() (saved.Stream, error) {
	stream := saved.Stream{File: restoredFile}
	var buffer []byte
	for _, month := range a.files() {
		part, err := a.openMonth(month, &stream)
		if err == nil {
			buffer = slices.Grow(buffer[:0], int(part.Size()))[:part.Size()]
			_, err = part.ReadAt(buffer, 0)
		}
		if err == nil {
			_, err = readOnlyRecord(month, buffer)
		}
		if err != nil {
			stream.Close()
			return saved.Stream{}, fmt.Errorf("read %s: %w", fileOf(month), err)
		}
		stream.Parts = append(stream.Parts, part)
	}
	return stream, nil
}

// openMonth returns the content of a month's file. The stream closes the file.
func (a *Archive) openMonth(month billing.Month, stream *saved.Stream) (*io.SectionReader, error) {
	a.mu.Lock()
	unsaved := a.unsaved[month]
	a.mu.Unlock()
	if unsaved != nil {
		return io.NewSectionReader(bytes.NewReader(unsaved), 0, int64(len(unsaved))), nil
	}
	file, err := a.dir.OpenFile(fileOf(month))
	if err != nil {
		return nil, err
	}
	stream.Files = append(stream.Files, file)
	info, err := file.Stat()
	if err != nil {
		return nil, err
	}
	return io.NewSectionReader(file, 0, info.Size()), nil
}
