package sim

import (
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/routetable"
)

// spreadTime is how long an edit may take to reach all nodes of a healthy mesh.
const spreadTime = 3 * time.Second

// limitVersions are the sizes that a limit has had. They are safe for concurrent use.
type limitVersions struct {
	tr *traffic

	mu  sync.Mutex // guards all
	all []limitVersion
}

type limitVersion struct {
	size      int
	at        time.Time
	isApplied bool // false while the edit is in doubt
}

func (tr *traffic) newLimitVersions(size int) *limitVersions {
	return &limitVersions{tr: tr, all: []limitVersion{{size: size, isApplied: true}}}
}

// apply edits the limit at a node.
func (v *limitVersions) apply(m *machine, next routetable.Limit, size int) error {
	v.mu.Lock()
	v.all = append(v.all, limitVersion{size: size, at: time.Now()})
	v.mu.Unlock()
	err := v.tr.applyAt(m, &routetable.Spec{Limits: []routetable.Limit{next}}, api.ApplyOptions{})
	v.mu.Lock()
	defer v.mu.Unlock()
	v.all[len(v.all)-1].isApplied = err == nil
	if _, isRefused := errors.AsType[*api.Problem](err); isRefused { // a running rollout refuses other changes
		v.all = v.all[:len(v.all)-1]
	}
	return err
}

// since returns the smallest and the largest size that any node may have used since a time. An edit during a fault may lose
// against an earlier edit, so only an edit in a healthy mesh ends the earlier versions.
func (v *limitVersions) since(from time.Time) (least, most int) {
	v.mu.Lock()
	defer v.mu.Unlock()
	var sizes []int
	for _, version := range slices.Backward(v.all) {
		sizes = append(sizes, version.size)
		spreadAt := version.at.Add(spreadTime)
		if version.isApplied && spreadAt.Before(from) && v.tr.wasHealthy(version.at, spreadAt) {
			break
		}
	}
	return slices.Min(sizes), slices.Max(sizes)
}

// excuse returns an excuse for a modest client's 429 if the limit was edited shortly before the request.
func (v *limitVersions) excuse(x *exchange) string {
	v.mu.Lock()
	defer v.mu.Unlock()
	return when(x.began.Sub(v.all[len(v.all)-1].at) < changeTime, "orderly change")
}
