package saved

import (
	"bytes"
	"encoding/binary"
	"errors"
	"slices"

	"github.com/cespare/xxhash/v2"
)

// A file that is not encrypted begins with a header that has the length and the hash of its snapshot. The header is
// a protobuf field, which releases without checksums skip. A trailer would vanish when the file is cut off.
//
// Either of the header's two constant parts identifies it. A damaged header is thus not taken for the beginning of a
// file without a checksum.
const (
	checksumTag  = "\xc2\x3e\x17" // field 1000, with 23 bytes
	checksumMark = "\xffmeshgw"
	lengthOffset = len(checksumTag) + len(checksumMark)
	headerSize   = lengthOffset + 8 + 8
)

var (
	errCutOff   = errors.New("the file is cut off")
	errChecksum = errors.New("the file does not match its checksum")
)

// addChecksum returns the content of the file for a snapshot.
func addChecksum(snapshot []byte) []byte { return slices.Concat(checksumHeader(snapshot), snapshot) }

func checksumHeader(snapshot []byte) []byte {
	header := []byte(checksumTag + checksumMark)
	header = binary.BigEndian.AppendUint64(header, uint64(len(snapshot)))
	return binary.BigEndian.AppendUint64(header, xxhash.Sum64(snapshot))
}

// verifyChecksum returns a file without its header. A file may have no header, and it may go on after the bytes that
// the header covers, because releases without checksums append to the file of pending changes.
func verifyChecksum(file []byte) ([]byte, error) {
	afterTag := file[min(len(file), len(checksumTag)):]
	if !bytes.HasPrefix(file, []byte(checksumTag)) && !bytes.HasPrefix(afterTag, []byte(checksumMark)) {
		return file, nil
	}
	if len(file) < headerSize {
		return nil, errCutOff
	}
	snapshot := file[headerSize:]
	length := binary.BigEndian.Uint64(file[lengthOffset:])
	if length > uint64(len(snapshot)) {
		return nil, errCutOff
	}
	if !bytes.HasPrefix(file, checksumHeader(snapshot[:length])) {
		return nil, errChecksum
	}
	return snapshot, nil
}
