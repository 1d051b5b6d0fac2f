package archive

import (
	"fmt"
	"time"

	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/quota/billing"
	"github.com/meshgw/meshgw/quota/statement"
)

// A balance depends on all months, so a month that expires loses only its sheet. Its draws stay for ever.

// OnChange sets a function that is called after draws have changed. It must be called before any other method.
func (a *Archive) OnChange(changed func()) { a.changed = changed }

// DrawsOf returns what some funds have drawn together in each month that has any use of them. It reads no file.
func (a *Archive) DrawsOf(funds []uint64) map[billing.Month]statement.Draw {
	byMonth := map[billing.Month]statement.Draw{}
	a.mu.Lock()
	defer a.mu.Unlock()
	for month, s := range a.stored {
		if draw := s.draws.Of(funds); draw.Used > 0 {
			byMonth[month] = draw
		}
	}
	return byMonth
}

// announceChange calls the function of OnChange if that is due. The caller holds no lock.
func (a *Archive) announceChange() {
	if a.hasNewDraws.Swap(false) {
		a.changed()
	}
}

// Expire deletes the sheets that are older than Oldest.
func (a *Archive) Expire() error {
	if time.Since(a.began) < deleteAfter {
		return nil
	}
	a.writeMu.Lock()
	defer a.writeMu.Unlock()
	for _, month := range a.months(0) {
		if month >= a.Oldest() {
			break
		}
		if draws := a.summaryOf(month).draws; !draws.IsEmpty() {
			if err := a.store(expiredRecord(month, draws)); err != nil {
				return fmt.Errorf("expire %s: %w", month, err)
			}
			continue
		}
		a.mu.Lock()
		delete(a.stored, month)
		delete(a.unsaved, month)
		a.mu.Unlock()
		if a.dir != nil {
			a.dir.Remove(fileOf(month))
		}
		loop.Wake(a.indexes.wanted)
	}
	return nil
}

// joinDraws adds the draws of another copy to a month that has expired here, or whose sheet no node has sent yet. A
// sheet that is waiting for Expire stays, because the clock may be wrong. The caller holds writeMu.
func (a *Archive) joinDraws(month billing.Month, theirs statement.Draws) error {
	own := a.summaryOf(month)
	if theirs.IsEmpty() || own.drawsHash == hashOfDraws(theirs) {
		return nil
	}
	joined := expiredRecord(month, own.draws.Join(theirs))
	if own.hasSheet {
		if r, err := a.read(month); err == nil {
			joined = r.withDraws(joined.draws)
		}
	}
	return a.store(joined)
}
