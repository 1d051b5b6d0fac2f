package backup

import (
	"bytes"
	"crypto/sha256"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/meshgw/meshgw/gossip/keyring"
	"github.com/meshgw/meshgw/internal/state/saved"
)

var testKeys = [][]byte{bytes.Repeat([]byte{1}, 32)}

func writeSealed(t *testing.T, data []byte) []byte {
	t.Helper()
	taken := &Taken{seal: func(dst, data []byte) []byte { return keyring.AppendSealed(dst, testKeys[0], data) }}
	taken.add(State{Name: "tenants"}, saved.Snapshot{File: "tenants.snapshot", Data: data}.Stream())
	var file bytes.Buffer
	if err := taken.finish(Header{}); err != nil {
		t.Fatal(err)
	}
	if err := taken.Write(&file); err != nil || file.Len() != taken.Size() {
		t.Fatalf("wrote %d of %d bytes: %v", file.Len(), taken.Size(), err)
	}
	return file.Bytes()
}

func openSealed(file []byte) ([]snapshot, error) {
	file, err := Read(bytes.NewReader(file))
	if err != nil {
		return nil, err
	}
	b, err := Parse(file)
	if err != nil {
		return nil, err
	}
	return b.open(testKeys)
}

func TestABackupOfAnySizeIsReadBack(t *testing.T) {
	const list = len(`[{"name":"tenants","file":"tenants.snapshot","bytes":4194304}]` + "\n")
	data := make([]byte, 2*partSize)
	rand.NewChaCha8([32]byte{}).Read(data)
	for _, size := range []int{0, partSize - list, partSize - list + 1, 2*partSize - linkSize - list, 2*partSize - linkSize - list + 1} {
		snapshots, err := openSealed(writeSealed(t, data[:size]))
		if err != nil || !bytes.Equal(snapshots[0].data, data[:size]) {
			t.Errorf("%d bytes have changed: %v", size, err)
		}
	}
}

func TestThePartsOfABackupCannotBeRearranged(t *testing.T) {
	split := func() (head []byte, parts [][]byte) {
		file := writeSealed(t, make([]byte, 3*partSize))
		b, err := Parse(file)
		if err != nil {
			t.Fatal(err)
		}
		return file[:len(file)-len(b.body)-sha256.Size], slices.Collect(slices.Chunk(b.body, b.PartBytes))
	}
	head, own := split()
	_, other := split()
	unsealed := slices.Concat(own[2][len(own[2])-linkSize:], make([]byte, 1000))
	for how, parts := range map[string][][]byte{
		"swapped":           {own[0], own[2], own[1], own[3]},
		"cut off":           own[:3],
		"of another backup": {own[0], other[1], other[2], other[3]},
		"not sealed":        {own[0], own[1], own[2], unsealed},
	} {
		file := slices.Concat(head, slices.Concat(parts...))
		sum := sha256.Sum256(file)
		if _, err := openSealed(append(file, sum[:]...)); err == nil {
			t.Errorf("a backup with parts that are %s was opened", how)
		}
	}
}
