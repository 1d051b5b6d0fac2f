package saved

import (
	"bytes"
	"errors"
	"fmt"
	"path"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/meshgw/meshgw/internal/state/protofields"
)

// A tracked map takes a write that it has seen and no longer has for a deletion, and passes that on to the mesh. If its
// seen writes were restored beside a part that is damaged, missing or from an older copy, the records of that part
// would be deleted everywhere. So each part counts how often it has been written, and the file of the seen writes lists
// these generations. That file is restored only if every part has at least its listed generation.

// Fields that are added to the messages of a crdt.Map.
const (
	fieldGeneration  = 13 // in a part
	fieldGenerations = 14 // in the file of the seen writes: packed varints, by part
)

func seenName(name string) string { return folderOf(name) + ".seen" + path.Ext(name) }

func (p *parts) generation(part int) uint64 {
	if part >= len(p.generations) {
		return 0
	}
	return p.generations[part]
}

// maxParts keeps a stray file with a huge number from allocating much memory. No state has nearly as many parts.
const maxParts = 1 << 20

func (p *parts) setGeneration(part int, generation uint64) {
	if generation == 0 || part >= maxParts {
		return
	}
	for len(p.generations) <= part {
		p.generations = append(p.generations, 0)
	}
	p.generations[part] = generation
}

// appendNextGeneration counts a write of a part, and appends the new generation to its snapshot.
func (p *parts) appendNextGeneration(snapshot []byte, part int) []byte {
	p.setGeneration(part, p.generation(part)+1)
	snapshot = protowire.AppendTag(snapshot, fieldGeneration, protowire.VarintType)
	return protowire.AppendVarint(snapshot, p.generation(part))
}

// generationIn returns the generation in the snapshot of a part, or zero.
func generationIn(snapshot []byte) uint64 {
	for f, err := range protofields.All(snapshot) {
		if err == nil && f.Num == fieldGeneration && f.Type == protowire.VarintType {
			return f.Number
		}
	}
	return 0
}

// covers reports whether the parts have all the records that a file of seen writes relies on.
func (p *parts) covers(seen []byte) bool {
	for f, err := range protofields.All(seen) {
		if err != nil || f.Num != fieldGenerations {
			continue
		}
		for part, list := 0, f.Bytes; len(list) > 0; part++ {
			generation, n := protowire.ConsumeVarint(list)
			if n < 0 || p.generation(part) < generation {
				return false
			}
			list = list[n:]
		}
		return true
	}
	return false
}

var errPartsLost = errors.New("files of the state are missing or outdated; only other nodes can restore their entries")

// restoreSeen merges the seen writes, after the parts. If a part is lost, the file has to go, because new parts will
// reach its generations with other records. It is set aside as evidence of the loss, unless a part has been set aside.
// The caller holds f.mu.
func (f *File) restoreSeen(isPartAside bool) {
	name := seenName(f.content.Name)
	file, err := f.node.Dir.Read(name)
	if err == nil && file == nil {
		return
	}
	if err == nil {
		file, err = f.decode(file)
	}
	if err == nil && !f.parts.covers(file) {
		if isPartAside {
			f.node.Dir.Remove(name)
			return
		}
		err = errPartsLost
	}
	if err == nil {
		_, err = f.content.Records.RestoreRecords(file)
	}
	if err != nil {
		f.setAsideDamaged(name, err)
	}
}

// savePartsAndSeen writes the parts that have changed, and then the seen writes. The caller holds f.mu.
func (f *File) savePartsAndSeen() error {
	p := f.parts
	seen := f.content.SeenWrites() // first, so that the parts have all its writes
	if err := f.saveParts(); err != nil {
		return err
	}
	if len(p.generations) == 0 || bytes.Equal(seen, p.seen) {
		return nil
	}
	var list []byte
	for _, generation := range p.generations {
		list = protowire.AppendVarint(list, generation)
	}
	file := protowire.AppendBytes(protowire.AppendTag(nil, fieldGenerations, protowire.BytesType), list)
	name := seenName(f.content.Name)
	if err := f.node.Dir.Write(name, f.encode(append(file, seen...))); err != nil {
		return fmt.Errorf("save %s: %w", name, err)
	}
	p.seen = seen
	return nil
}
