package routes

import (
	"context"
	"net/http"
	"strings"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/loop"
)

// setAside returns the changes that this node has and does not serve, because they ended its
// process or that of another node. It returns nil if there are none.
func (r *Routes) setAside() *api.Pending {
	_, waits := r.store.Waiting()
	aside := r.probation.aside()
	if !waits || aside == nil {
		return nil
	}
	var versions []string
	for _, w := range aside.writes {
		versions = append(versions, w.Stamp.String())
	}
	return &api.Pending{
		Kind:   "version",
		Name:   strings.Join(versions, ", "),
		Reason: aside.Reason,
		Code:   api.PendingSetAside,
	}
}

// tellSetAside logs and reports that a new table waits because another node has set it aside.
func (r *Routes) tellSetAside() {
	aside := r.probation.aside()
	if aside == r.toldAside {
		return
	}
	r.toldAside = aside
	if aside != nil && aside.Elsewhere {
		r.log.Warn().Str("reason", aside.Reason).Uint64("routes_version", r.Table().Version()).Msg("table set aside")
		r.mesh.ReportChanged()
	}
}

// Retry puts changes into service that were set aside because they ended the process. It returns
// an *api.Problem if there are none.
func (r *Routes) Retry() error {
	if r.setAside() == nil {
		return api.NewProblem(http.StatusConflict, "%s has set no changes aside", r.cfg.Node)
	}
	r.probation.retry()
	r.takeUpAgain()
	return nil
}

// retryIfDue tries a table once more that was set aside only because the process was killed.
func (r *Routes) retryIfDue() {
	if r.probation.beginSecondTry(r.cfg.Now()) {
		r.takeUpAgain()
	}
}

func (r *Routes) takeUpAgain() {
	r.log.Warn().Msg("trying the table again that was set aside")
	r.store.Reconsider()
	r.serve()
	r.mesh.ReportChanged()
}

// restoreProven loads the last table that served, if a newer one is set aside. Without it the
// newer one is served, because no table would be worse.
func (r *Routes) restoreProven() error {
	aside := r.probation.aside()
	if aside == nil {
		return nil
	}
	data, err := r.dir.Read(provenFile)
	if err != nil {
		return err
	}
	if data != nil {
		err = r.store.Restore(data)
	}
	if data == nil || err != nil {
		r.probation.retry()
		r.log.Error().
			Err(err).
			Str("reason", aside.Reason).
			Msg("using a table that ended the process, because the last one before it cannot be read")
		return nil
	}
	r.log.Error().Str("reason", aside.Reason).Uint64("routes_version", r.store.Table().Version()).Msg("table set aside")
	r.toldAside = aside
	return nil
}

// proveTables finds out which tables serve for provenAfter, and saves the last one, until ctx
// ends.
func (r *Routes) proveTables(ctx context.Context) {
	wait := probationInterval
	for loop.Pause(ctx, wait) {
		wait = probationInterval
		r.retryIfDue()
		if err := r.saveProven(); err != nil {
			wait = provenAfter
			r.log.Warn().Err(err).Msg("the table that has served for a minute is not saved, will try again")
		}
	}
}

// saveProven saves the last table that has served for provenAfter.
func (r *Routes) saveProven() error {
	inService := r.store.Served()
	proven, ok := r.probation.observe(r.cfg.Now(), inService)
	if !ok {
		return nil
	}
	if err := r.dir.Write(provenFile, proven.Snapshot()); err != nil {
		return err
	}
	r.probation.setProven(proven, inService)
	return nil
}
