package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/gossip/keyring"
	"github.com/meshgw/meshgw/internal/text/printable"
	"github.com/meshgw/meshgw/node/keystore"
	"github.com/meshgw/meshgw/node/settings"
)

// Reload reads settings, certificates, keys, admin tokens and the route file again, once Run has read them. If a file
// cannot be read, the error is logged and returned, and the old content stays in use unless it gives callers access.
func (n *Node) Reload() error {
	<-n.opened
	if n.plane == nil {
		return nil // open has failed
	}
	n.reloadMu.Lock()
	defer n.reloadMu.Unlock()
	badSettings := n.reloadSettings() // renewed certificates don't wait until they are mended
	unread := n.reloadFiles()
	err := errors.Join(badSettings, errors.Join(unread...))
	if keyring.IsFileError(badSettings) {
		// The doctor reports a broken keyring once, as a mistake with which the node would not start.
		unread = slices.DeleteFunc(unread, keyring.IsFileError)
	}
	n.reloads.SetUnread(errors.Join(unread...))
	n.self.Log.Info().Msg("reloaded")
	// The route file has its own watcher, which logs and reports its errors.
	if fileErr := n.routes.RecheckFile(); fileErr != nil {
		err = errors.Join(err, fmt.Errorf("the route file is not applied; the current routes stay in use: %w", fileErr))
	}
	return err
}

// reloadFiles reads the certificates, keys and tokens again, and reopens the access log. It logs and returns all errors.
func (n *Node) reloadFiles() []error {
	var errs []error
	check := func(err error, message string) {
		if err != nil {
			n.self.Log.Error().Err(err).Msg(message)
			errs = append(errs, fmt.Errorf("%s: %w", message, err))
		}
	}
	if reopen := n.self.env.ReopenAccessLog; reopen != nil {
		check(reopen(), "access log not reopened; the old file stays in use")
	}
	for _, err := range n.ports.Reload() {
		check(err, "certificates not reloaded; the old ones stay in use")
	}
	check(n.tableListeners.Reload(), "certificates of listeners not reloaded; the old ones stay in use")
	n.plane.RecheckClientCertificates()
	check(n.plane.ReloadUpstreamTLS(), "TLS files of upstreams not reloaded; the old ones stay in use")
	check(n.admin.reloadTokens(&n.self.Config), "only the valid lines of the admin tokens file give access")
	check(n.meshTLS.Reload(), "mesh certificates not reloaded; the old ones stay in use")
	if err := n.mesh.ReloadKeys(); err != nil {
		check(keyring.FileError{Err: err}, "keyring not reloaded; the old keys stay in use")
	}
	n.automatic.Retry()
	check(
		n.states.Reseal(),
		"the certificates on disk are still encrypted with an old gossip key, so a restart would lose them",
	)
	n.credentials.Reload()
	return errs
}

// watchCertificates reloads the certificate files of the settings when they change, until ctx ends.
func (n *Node) watchCertificates(ctx context.Context) {
	if !n.self.Config.WatchCertificates {
		return
	}
	reload := func() error {
		n.reloadMu.Lock()
		defer n.reloadMu.Unlock()
		errs := n.ports.Reload()
		n.plane.RecheckClientCertificates()
		return errors.Join(append(errs, n.meshTLS.Reload())...)
	}
	keystore.WatchCertificates(ctx, keystore.CertificateFiles(&n.self.Config), reload, n.self.Log)
}

// reloadSettings reads the settings again, uses those that a running node can take, and records which wait
// for a restart. A mistake in them is logged and returned, and changes nothing.
func (n *Node) reloadSettings() error {
	if n.self.env.Settings == nil {
		return nil
	}
	cfg, change, err := n.self.env.Settings.Reload()
	if err != nil {
		err = redactedError{err}
	}
	n.reloads.SetBadSettings(err)
	if err != nil {
		n.self.Log.Error().
			Err(err).
			Msg("the settings have a mistake, with which this node would not start again; none has changed")
		return fmt.Errorf(
			"the settings are invalid, and this node would not start again with them; none has changed:\n%w",
			err,
		)
	}
	if len(change.Taken) > 0 {
		n.useSettings(&cfg, change.Taken)
	}
	n.reloads.SetRestartFor(change.Waiting)
	if len(change.Waiting) > 0 {
		n.self.Log.Warn().Str("settings", strings.Join(change.Waiting, ", ")).Msg("changed settings wait for a restart")
	}
	return nil
}

// redactedError hides the credentials in the URLs of an error's text.
type redactedError struct{ err error }

func (e redactedError) Error() string { return printable.RedactURLs(e.err.Error()) }
func (e redactedError) Unwrap() error { return e.err }

// useSettings uses the live settings of cfg, of which those with these keys have changed.
func (n *Node) useSettings(cfg *settings.Config, changed []string) {
	n.self.Live.Store(cfg)
	n.self.logs.SetLevel(cfg.Log.Level)
	n.plane.Reconfigure(n.planeConfig())
	// Unless the setting has changed, a weight that was set with meshgw weight stays.
	if slices.Contains(changed, "node.weight") {
		_ = n.SetWeight(cfg.Node.Weight) // it was checked when the file was read
	}
	n.self.Log.Info().Str("settings", strings.Join(changed, ", ")).Msg("changed settings are in use")
}
