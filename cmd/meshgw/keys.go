package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/cmd/internal/cli"
	"github.com/meshgw/meshgw/internal/loop"
)

func keysCommand() *cobra.Command {
	install := keyChangeCommand("install [FINGERPRINT]",
		"Install a new key, or a key from this node's keyring, on all members",
		cobra.MaximumNArgs(1), (*api.Client).InstallKey)
	use := keyChangeCommand("use FINGERPRINT",
		"Make a key the primary key: all members encrypt with it",
		cobra.ExactArgs(1), (*api.Client).UseKey)
	remove := keyChangeCommand("remove FINGERPRINT",
		"Remove a key from all members, unless a member still encrypts with it",
		cobra.ExactArgs(1), (*api.Client).RemoveKey)
	return cli.Group(&cobra.Command{
		Use:   "keys",
		Short: "List and rotate the gossip keys of the mesh",
		Long: `Keys are identified by their fingerprints; the admin API never shows the keys themselves. Each
change updates the keyring file of every node. 'serf keys' can change single keys, too.`,
		Example: "  meshgw keys list\n  meshgw keys rotate",
	}, keysListCommand(), keysRotateCommand(), keysExportCommand(), install, use, remove)
}

func keysListCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "list",
		Short:   "List the keys, and how many nodes have them and encrypt with them",
		Example: "  meshgw keys list\n  meshgw keys list -o json",
		Args:    cli.NoArgs,
	}
	return withResult(cmd, (*api.Client).GossipKeys, printKeys)
}

func printKeys(w io.Writer, keys api.GossipKeys) error {
	t := newTable(w)
	printf(t, "KEY\tNODES\tPRIMARY ON\tPACKETS ENCRYPTED\n")
	for _, k := range keys.Keys {
		printf(t, "%s\t%d\t%d\t%d\n", k.Fingerprint, len(k.Nodes), len(k.Primary), k.Sealed)
	}
	for _, name := range keys.Failed {
		printf(t, "%s is unreachable: it may still have old keys\n", name)
	}
	printUnanswered(t, keys.Unanswered)
	return t.Flush()
}

func keyChangeCommand(
	use, short string,
	args cobra.PositionalArgs,
	change func(*api.Client, context.Context, string) (api.KeyChange, error),
) *cobra.Command {
	example := strings.NewReplacer("[", "", "]", "", "FINGERPRINT", "5f0c1d2e3a4b5c6d").Replace(use)
	cmd := &cobra.Command{Use: use, Short: short, Example: "  meshgw keys " + example, Args: args}
	return withClient(cmd, func(client *api.Client, args []string) error {
		c, err := change(client, cmd.Context(), strings.Join(args, ""))
		if err != nil {
			return err
		}
		printf(cmd.OutOrStdout(), "%s: done on %d of %d members\n", c.Fingerprint, c.Done, c.Members)
		for _, name := range slices.Sorted(maps.Keys(c.Failed)) {
			printf(cmd.OutOrStdout(), "  %s: %s\n", name, c.Failed[name])
		}
		if c.Done < c.Members {
			return errPrinted
		}
		return nil
	})
}

func keysRotateCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "rotate",
		Short: "Rotate the gossip key: install a new one and remove the old ones",
		Long: `rotate installs a new key on all members, makes it the primary key and removes the old
keys. It waits for all nodes to finish each step, so no message is lost.

If a node is unreachable, the old keys stay installed, and rotate exits with 1 after
--timeout. Run it again when the node is back, or when you have removed it with
'meshgw remove NODE'.`,
		Example: "  meshgw keys rotate\n  meshgw keys rotate --timeout 5m",
		Args:    cli.NoArgs,
	}
	timeout := cmd.Flags().Duration("timeout", 2*time.Minute, "how long to wait for all steps together")
	return withClient(cmd, func(client *api.Client, _ []string) error {
		ctx, cancel := context.WithTimeout(cmd.Context(), *timeout)
		defer cancel()
		if file := os.Getenv("MESHGW_INITIAL_KEYRING"); file != "" { // the pods of the Helm chart set it
			printf(cmd.ErrOrStderr(), "New nodes start with %s. After the rotation, put the output of "+
				"'meshgw keys export' into that file or its Kubernetes Secret.\n", file)
		}
		return (&keyRotation{client, cmd.OutOrStdout()}).run(ctx)
	})
}

// keyRotation replaces the gossip keys of the mesh with a new one.
type keyRotation struct {
	client *api.Client
	out    io.Writer
}

func (r *keyRotation) run(ctx context.Context) error {
	before, err := r.client.GossipKeys(ctx)
	if err != nil {
		return err
	}
	change, err := r.client.InstallKey(ctx, "")
	if err != nil {
		return err
	}
	key := change.Fingerprint
	printf(r.out, "new key %s\n", key)
	holders := func(k api.GossipKey) []string { return k.Nodes }
	if err := r.until(ctx, "have the new key", key, r.client.InstallKey, holders); err != nil {
		return err
	}
	use := func(ctx context.Context, key string) (api.KeyChange, error) {
		if c, err := r.client.InstallKey(ctx, key); err != nil { // a node may have come back without it
			return c, err
		}
		return r.client.UseKey(ctx, key)
	}
	users := func(k api.GossipKey) []string { return k.Primary }
	if err := r.until(ctx, "encrypt with the new key", key, use, users); err != nil {
		return err
	}
	for _, old := range before.Keys {
		if err := r.remove(ctx, old.Fingerprint); err != nil {
			return err
		}
	}
	return nil
}

// until repeats a change until all nodes have made it. holders selects the nodes that
// have, from the data about the key.
func (r *keyRotation) until(
	ctx context.Context,
	what, key string,
	again func(context.Context, string) (api.KeyChange, error),
	holders func(api.GossipKey) []string,
) error {
	return r.retry(ctx, func() (string, error) {
		keys, err := r.client.GossipKeys(ctx)
		if err != nil {
			return "", err
		}
		late := keys.MissingOn(key, holders)
		if len(late) == 0 {
			if len(keys.Failed) > 0 {
				printf(r.out, "all nodes %s, except %s, which cannot be reached\n",
					what, strings.Join(keys.Failed, ", "))
				return "", nil
			}
			printf(r.out, "all nodes %s\n", what)
			return "", nil
		}
		_, err = again(ctx, key)
		return fmt.Sprintf("not all nodes %s yet: %s", what, strings.Join(late, ", ")), err
	})
}

// remove removes an old key from all nodes.
func (r *keyRotation) remove(ctx context.Context, old string) error {
	return r.retry(ctx, func() (string, error) {
		keys, err := r.client.GossipKeys(ctx)
		if err != nil {
			return "", err
		}
		isInstalled := slices.ContainsFunc(keys.Keys, func(k api.GossipKey) bool { return k.Fingerprint == old })
		if !isInstalled && len(keys.Unanswered) == 0 {
			printf(r.out, "removed %s\n", old)
			return "", nil
		}
		_, err = r.client.RemoveKey(ctx, old)
		return "the old key " + old + " is still installed on some nodes", err
	})
}

// retry repeats step until nothing is missing or ctx ends. The error then says what was
// missing last, or why the node rejected the step.
func (r *keyRotation) retry(ctx context.Context, step func() (lack string, err error)) error {
	said := ""
	for {
		lack, err := step()
		switch {
		case lack == "" && err == nil:
			return nil
		case errors.Is(err, api.ErrUnreachable) && ctx.Err() == nil:
			return err
		case err != nil && ctx.Err() == nil:
			lack = err.Error()
		}
		if lack != "" && lack != said {
			said = lack
			printf(r.out, "waiting: %s\n", lack)
		}
		if !loop.Pause(ctx, 500*time.Millisecond) {
			return fmt.Errorf("the rotation is not finished: %s", said)
		}
	}
}
