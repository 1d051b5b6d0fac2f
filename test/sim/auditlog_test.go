package sim

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
)

// auditedBans makes changes, and remembers the objects of those that a node has acknowledged.
type auditedBans struct {
	w       *world
	count   int
	objects []string
}

func (a *auditedBans) banAt(m *machine) {
	a.count++
	ctx, cancel := a.w.ask()
	defer cancel()
	if ban, err := m.process.client.Ban(ctx, api.BanRequest{CIDR: bannedNetwork(a.count), For: "720h"}); err == nil {
		a.objects = append(a.objects, "ban/"+ban.CIDR)
	}
}

// check fails if the list at m says that it is complete, and does not have exactly one record of each change. It returns
// an error if the list is incomplete.
func (a *auditedBans) check(m *machine) error {
	ctx, cancel := a.w.ask()
	defer cancel()
	page, err := m.process.client.Audit(ctx, api.AuditQuery{Object: "ban", Limit: api.MaxAuditPage})
	if err != nil {
		return err
	}
	if page.Incomplete {
		return fmt.Errorf("the list at %s is incomplete: %v", m.name, page.Unanswered)
	}
	for _, object := range a.objects {
		isOther := func(r api.AuditRecord) bool { return !slices.Contains(r.Objects, object) }
		if found := slices.DeleteFunc(slices.Clone(page.Records), isOther); len(found) != 1 {
			a.w.log.fail("the complete list at %s has %d records of %s", m.name, len(found), object)
		}
	}
	return nil
}

func (a *auditedBans) checkAll() (err error) {
	for _, m := range a.w.up() {
		err = errors.Join(err, a.check(m))
	}
	return err
}

func TestAnAuditListHasEveryAcknowledgedChangeOrSaysThatItIsIncomplete(t *testing.T) {
	for seed := range seeds(t, 3) {
		r := rand.New(rand.NewPCG(seed, 0))
		bubble(t, scenario{seed: seed, nodes: 3, intactDisks: true}, func(w *world) {
			a := &auditedBans{w: w}
			banEverywhere := func() {
				for _, m := range w.up() {
					a.banAt(m)
				}
			}
			for range 3 {
				banEverywhere()
				if err := a.checkAll(); err != nil { // at once, before gossip has delivered the records
					w.log.fail("%v", err)
				}

				// Only the disk of the node that is cut off has its last record when it crashes.
				away := w.machines[r.IntN(len(w.machines))]
				w.isolate(away)
				w.applyCuts()
				time.Sleep(time.Duration(r.IntN(60)) * time.Second)
				banEverywhere()
				a.banAt(away)
				away.kill(r)
				restarted := w.up()[r.IntN(2)]
				restarted.kill(r)
				restarted.start()
				away.start()
				w.applyCuts()
				time.Sleep(time.Duration(1+r.IntN(30)) * time.Second)
				for _, m := range w.machines {
					if a.check(m) == nil {
						w.log.fail("the list at %s is complete during a partition", m.name)
					}
				}

				w.heal(r)
				if !w.within(3*time.Minute, "all lists are complete", a.checkAll) {
					return
				}
				w.settle()
			}
			if len(a.objects) < 3*len(w.machines) {
				w.log.fail("only %d changes were acknowledged", len(a.objects))
			}
		})
	}
}

func TestOtherNodesSaveTheRecordOfANodeWhoseDiskIsFull(t *testing.T) {
	bubble(t, scenario{nodes: 2, intactDisks: true}, func(w *world) {
		full, other := w.machines[0], w.machines[1]
		full.loseDisk()
		if err := full.process.client.Drain(w.t.Context()); err != nil {
			w.log.fail("the drain fails: %v", err)
		}
		time.Sleep(10 * time.Second)
		r := rand.New(rand.NewPCG(0, 0))
		full.kill(r)
		other.kill(r)
		other.start()
		w.within(time.Minute, "the other node lists the drain", func() error {
			page, err := other.process.client.Audit(w.t.Context(), api.AuditQuery{Object: "node/" + full.name})
			if err == nil && (len(page.Records) != 1 || !page.Incomplete) {
				err = fmt.Errorf("got %+v", page)
			}
			return err
		})
	})
}
