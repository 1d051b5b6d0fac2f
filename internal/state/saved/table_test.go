package saved_test

import (
	"bytes"
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/internal/state/saved"
)

// register is a state in which the greatest value wins.
type register struct{ value []byte }

func (r *register) Digest() []byte               { return append([]byte{0}, r.value...) }
func (r *register) Delta([]byte) ([]byte, error) { return r.value, nil }
func (r *register) Changes(int) ([]byte, bool)   { return nil, false }
func (r *register) Snapshot() []byte             { return r.value }

func (r *register) Merge(data []byte) error {
	if bytes.Compare(data, r.value) > 0 {
		r.value = bytes.Clone(data)
	}
	return nil
}

type mapDir map[string][]byte

func (d mapDir) Read(name string) ([]byte, error)     { return d[name], nil }
func (d mapDir) Write(name string, data []byte) error { d[name] = data; return nil }
func (d mapDir) SetAside(name string, _ error)        { delete(d, name) }
func (d mapDir) Exists(name string) bool              { return d[name] != nil }
func (d mapDir) Remove(name string)                   { delete(d, name) }
func (d mapDir) Rename(_, _ string) error             { return errors.ErrUnsupported }

func (mapDir) List(string) ([]string, error) { return nil, nil }

func (d mapDir) SetAsideUnrecovered(name string, why error) { d.SetAside(name, why) }

// mesh "encrypts" by putting the key before the data.
type mesh struct{ key string }

func (m *mesh) PrimaryKey() string      { return m.key }
func (m *mesh) Seal(data []byte) []byte { return append([]byte(m.key), data...) }

func (m *mesh) Unseal(file []byte) ([]byte, error) {
	data, ok := bytes.CutPrefix(file, []byte(m.key))
	if !ok {
		return nil, errors.New("unknown key")
	}
	return data, nil
}

func openTable(t *testing.T, d mapDir, m *mesh) (*saved.Table, *saved.State) {
	t.Helper()
	table, state := saved.NewTable(true), saved.New("file", new(register), func() {})
	if err := errors.Join(table.Add(saved.Row{Name: "row", State: state, File: state.File, Encrypted: true}), table.Open(d, m, func(string) saved.Mesh { return saved.Mesh{} }, zerolog.Nop())); err != nil {
		t.Fatal(err)
	}
	return table, state
}

func TestARowIsSavedResealedAndLoaded(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d, m := mapDir{}, &mesh{"old:"}
		table, state := openTable(t, d, m)
		ctx, stop := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() { table.Run(ctx) })
		if err := state.Merge([]byte("value")); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		if got := string(d["file"]); got != "old:value" {
			t.Errorf("after a merge the file has %q", got)
		}
		stop()
		running.Wait()
		m.key = "new:"
		if err := table.Reseal(); err != nil {
			t.Fatal(err)
		}
		if _, again := openTable(t, d, m); string(again.Snapshot()) != "value" {
			t.Errorf("after a restart with the new key the state is %q", again.Snapshot())
		}
	})
}

func TestAnEncryptedRowStaysOnANodeWithoutAGossipKey(t *testing.T) {
	t.Parallel()
	table, receive := saved.NewTable(false), func([]byte) {}
	err := table.Add(
		saved.Row{Name: "plain", State: new(register), Receive: receive},
		saved.Row{Name: "secret", State: new(register), Receive: receive, Encrypted: true})
	if err != nil {
		t.Fatal(err)
	}
	if rows, handlers := table.Replicated(), table.Datagrams(); len(rows) != 1 || rows[0].Name != "plain" || len(handlers) != 1 {
		t.Errorf("it replicates %v and has %d datagram handlers", rows, len(handlers))
	}
}

func TestTwoRowsCannotHaveTheSameName(t *testing.T) {
	t.Parallel()
	if err := saved.NewTable(true).Add(saved.Row{Name: "a"}, saved.Row{Name: "a"}); err == nil {
		t.Error("both were added")
	}
}
