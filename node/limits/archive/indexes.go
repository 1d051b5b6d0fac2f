package archive

import (
	"bytes"
	"context"
	"fmt"
	"path"
	"slices"
	"sync"
	"time"

	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/quota/billing"
	"github.com/meshgw/meshgw/quota/statement"
)

// indexFolder has an index for each month, which is derived from the month's file and never leaves the node. Its name
// has the hash of the sheet, so an outdated index is never found.
const indexFolder = "statement-indexes"

type indexes struct {
	wanted chan struct{} // a file has been written or deleted

	mu sync.Mutex // held while an index is built, which needs the whole sheet in memory; guards the rest

	// The last index that could not be saved stays in memory, so that the pages of a list need not build it again.
	unsavedName string
	unsaved     []byte
}

func indexName(month billing.Month, hash uint64) string {
	return path.Join(indexFolder, fmt.Sprintf("%s-%016x.v%d", month, hash, statement.IndexVersion))
}

// indexOf returns the name of the index that matches a month's file.
func (a *Archive) indexOf(month billing.Month) string {
	return indexName(month, a.summaryOf(month).hash)
}

// Select returns the sheet of a selection, for a month that has a file. Its cost does not depend on the number of
// tenants, unless it first has to build an index that is missing or damaged.
func (a *Archive) Select(month billing.Month, selection statement.Selection) (*statement.Sheet, error) {
	if sheet := a.selectOnDisk(month, selection); sheet != nil {
		return sheet, nil
	}
	x := &a.indexes
	x.mu.Lock()
	defer x.mu.Unlock()
	if sheet := a.selectOnDisk(month, selection); sheet != nil { // the index may have been built meanwhile
		return sheet, nil
	}
	index := x.unsaved
	if x.unsavedName != a.indexOf(month) {
		var err error
		if index, err = a.buildIndex(month); err != nil {
			return nil, err
		}
	}
	return statement.ReadIndex(month, bytes.NewReader(index), selection)
}

// selectOnDisk returns nil if the index is missing or damaged.
func (a *Archive) selectOnDisk(month billing.Month, selection statement.Selection) *statement.Sheet {
	if a.dir == nil {
		return nil
	}
	file, err := a.dir.OpenFile(a.indexOf(month))
	if err != nil {
		return nil
	}
	defer file.Close() //nolint:errcheck // only read
	sheet, _ := statement.ReadIndex(month, file, selection)
	return sheet
}

// buildIndex indexes the file of a month. The caller holds indexes.mu.
func (a *Archive) buildIndex(month billing.Month) ([]byte, error) {
	r, err := a.read(month)
	if err != nil {
		return nil, err
	}
	sheet, err := r.sheet()
	if err != nil {
		return nil, err
	}
	return a.saveIndex(sheet, r.hash), nil
}

// saveIndex returns the index of a sheet, and tries to save it. The caller holds indexes.mu.
func (a *Archive) saveIndex(sheet *statement.Sheet, hash uint64) []byte {
	name := indexName(sheet.Month, hash)
	index := sheet.Index()
	if a.dir == nil || a.dir.WriteCache(name, index) != nil {
		a.indexes.unsavedName = name
		a.indexes.unsaved = index
	}
	return index
}

// Run builds the missing indexes until ctx ends, so that reports need not wait for them.
func (a *Archive) Run(ctx context.Context) {
	for a.dir != nil {
		a.removeOutdatedIndexes()
		for _, month := range slices.Backward(a.months(a.Oldest())) {
			began := time.Now()
			if ctx.Err() == nil && a.buildMissingIndex(month) {
				loop.Pause(ctx, time.Since(began)) // leaves half of the time to requests
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-a.indexes.wanted:
		}
	}
}

// buildMissingIndex reports whether the index of a month was missing.
func (a *Archive) buildMissingIndex(month billing.Month) bool {
	a.indexes.mu.Lock()
	defer a.indexes.mu.Unlock()
	if name := a.indexOf(month); name == a.indexes.unsavedName || a.dir.Exists(name) {
		return false
	}
	_, _ = a.buildIndex(month) // reports and backups name a file that cannot be read
	return true
}

func (a *Archive) removeOutdatedIndexes() {
	a.indexes.mu.Lock()
	defer a.indexes.mu.Unlock()
	names, _ := a.dir.List(indexFolder) // a folder that cannot be read only makes reports slow
	for _, name := range names {
		name = path.Join(indexFolder, name)
		if !slices.ContainsFunc(a.months(0), func(m billing.Month) bool { return a.indexOf(m) == name }) {
			a.dir.Remove(name)
		}
	}
}
