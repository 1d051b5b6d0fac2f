package routetable

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"iter"
)

// Digest returns the digest of objects, as Table.Digest does. objects yields each object
// with its StoredJSON, in the order of Kinds and then by name.
func Digest(objects iter.Seq2[ID, []byte]) string {
	h := sha256.New()
	var content []byte
	for id, data := range objects {
		content = AppendContent(content[:0], id.Kind, id.Name, data)
		h.Write(content)
	}
	return hex.EncodeToString(h.Sum(nil))
}

func storedForms(objects Objects) iter.Seq2[ID, []byte] {
	return func(yield func(ID, []byte) bool) {
		for o := range objects.All {
			objects.step()
			data, err := StoredJSON(o)
			if err != nil {
				panic("routetable: " + err.Error()) // plain data can always be encoded
			}
			if !yield(o.ID(), data) {
				return
			}
		}
	}
}

// AppendContent appends an object in the encoding that is hashed. Each part has its length
// before it, so that different objects have different encodings.
func AppendContent(b []byte, kind, name string, data []byte) []byte {
	b = append(binary.BigEndian.AppendUint64(b, uint64(len(kind))), kind...)
	b = append(binary.BigEndian.AppendUint64(b, uint64(len(name))), name...)
	return append(binary.BigEndian.AppendUint64(b, uint64(len(data))), data...)
}
