package sim

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"testing"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/gossip"
	"github.com/meshgw/meshgw/internal/state/owned"
	"github.com/meshgw/meshgw/internal/state/saved"
	"github.com/meshgw/meshgw/routetable/endpointset"

	"github.com/meshgw/meshgw/node/bans"
)

// entries is one node's replica of a state that users write. Keys and values are positive numbers.
type entries interface {
	put(key, value int) error
	remove(key int) error
	has(key, value int) bool // the value 0 asks whether the key is absent
	count() int
}

// entriesOf returns how to write the state of a row, or nil if the row is not one that users write. A new row that
// is a saved.Map needs nothing here, unless it accepts only certain keys or contents. The routes have the ledger,
// and copies_test.go checks all rows.
func entriesOf(row saved.Row) entries {
	switch state := row.State.(type) {
	case *bans.Bans:
		return banEntries{state}
	case savedMap:
		if row.Name == "endpoint-sets" {
			return mapEntries{state, endpointSetEntry}
		}
		return mapEntries{state, anyEntry}
	}
	return nil
}

// savedMap has the methods of a state that embeds saved.Map.
type savedMap interface {
	Put(key string, v owned.Value) error
	Remove(key, source string) error
	Values() *owned.Map
}

type mapEntries struct {
	state savedMap
	entry func(key, value int) (string, owned.Value)
}

func anyEntry(key, value int) (string, owned.Value) {
	return fmt.Sprint("k", key), owned.Value{Content: fmt.Append(nil, value)}
}

func endpointSetEntry(key, value int) (string, owned.Value) {
	part := endpointset.Part{Region: "eu", Addresses: []endpointset.Address{{Host: fmt.Sprint("host", value), Port: 80}}}
	name, v, _ := endpointset.Entry(fmt.Sprint("k", key), part) // it is valid
	return name, v
}

func (e mapEntries) put(key, value int) error { return e.state.Put(e.entry(key, value)) }

func (e mapEntries) remove(key int) error {
	name, _ := e.entry(key, 1)
	return e.state.Remove(name, "")
}

func (e mapEntries) has(key, value int) bool {
	name, want := e.entry(key, value)
	got, _, ok := e.state.Values().Find(name)
	return ok == (value != 0) && (!ok || slices.Equal(got.Content, want.Content))
}

func (e mapEntries) count() int {
	count, _ := e.state.Values().Size()
	return count
}

type banEntries struct{ state *bans.Bans }

func bannedNetwork(key int) string { return fmt.Sprintf("172.16.%d.%d/32", key>>8, key&255) }

func (e banEntries) put(key, value int) error {
	_, err := e.state.Ban(api.BanRequest{CIDR: bannedNetwork(key), For: "720h", Reason: strconv.Itoa(value)}, "sim")
	return err
}

func (e banEntries) remove(key int) error {
	_, err := e.state.Unban(bannedNetwork(key), "sim")
	return err
}

func (e banEntries) has(key, value int) bool {
	for _, b := range e.state.Bans() {
		if b.CIDR == bannedNetwork(key) {
			return b.Reason == strconv.Itoa(value)
		}
	}
	return value == 0
}

func (e banEntries) count() int { return len(e.state.Bans()) }

// isUnavailable reports whether a write was rejected because of the disk, or because the node is starting.
func isUnavailable(err error) bool {
	p, ok := errors.AsType[*api.Problem](err)
	if !ok {
		p = saved.Problem("entry", err)
	}
	return p.Status == http.StatusInsufficientStorage || p.Status == http.StatusServiceUnavailable
}

// Nodes of version 0.3.0 would exchange a row without end if its hash covered the seen writes.
func TestOnlyRowsThatTrackWritesHaveABaseDigest(t *testing.T) {
	bubble(t, scenario{nodes: 2, certificates: true}, func(w *world) {
		for _, row := range w.machines[0].process.node.States().Replicated() {
			_, extended := row.State.(gossip.ExtendedState)
			if tracked := entriesOf(row) != nil; extended != tracked {
				w.log.fail("%s: it has a base digest: %v, it tracks writes: %v", row.Name, extended, tracked)
			}
		}
	})
}
