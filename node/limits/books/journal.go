package books

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
)

// A record of the journal begins with three numbers of four bytes: the length of its delta, the checksum of the delta,
// and the checksum of these two. Without the last, a damaged length would look like a journal that is cut off.
const headerSize = 12

var errJournal = errors.New("a record does not match its checksum")

func journalRecord(delta []byte) []byte {
	record := make([]byte, 0, headerSize+len(delta))
	record = binary.LittleEndian.AppendUint32(record, uint32(len(delta)))
	record = binary.LittleEndian.AppendUint32(record, crc32.ChecksumIEEE(delta))
	record = binary.LittleEndian.AppendUint32(record, crc32.ChecksumIEEE(record))
	return append(record, delta...)
}

// readJournal passes each delta to restore. A crash can cut the last record off or leave zeros at its end, which is no
// error.
func readJournal(journal []byte, restore func(delta []byte) error) error {
	written := len(bytes.TrimRight(journal, "\x00"))
	for start := 0; start+headerSize <= written; {
		header := journal[start : start+headerSize]
		if binary.LittleEndian.Uint32(header[8:]) != crc32.ChecksumIEEE(header[:8]) {
			return errJournal
		}
		end := start + headerSize + int(binary.LittleEndian.Uint32(header))
		delta := journal[start+headerSize : min(end, len(journal))]
		if binary.LittleEndian.Uint32(header[4:]) != crc32.ChecksumIEEE(delta) {
			if end > written {
				return nil
			}
			return errJournal
		}
		if err := restore(delta); err != nil {
			return err
		}
		start = end
	}
	return nil
}
