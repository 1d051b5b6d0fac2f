package saved

import (
	"bytes"
)

// lacksChecksum reports whether a file is just its snapshot, with neither a checksum nor encryption. A release without
// checksums has written it. It has to be written again, because its entries may never change.
func lacksChecksum(file, snapshot []byte) bool { return len(file) > 0 && bytes.Equal(file, snapshot) }
