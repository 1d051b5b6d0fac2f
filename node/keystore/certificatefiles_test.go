package keystore_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/node/keystore"
)

func TestAFailedReloadIsRepeatedAndLoggedOnce(t *testing.T) {
	path := filepath.Join(t.TempDir(), "tls.crt")
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		time.AfterFunc(time.Minute, func() {
			if err := os.WriteFile(path, []byte("renewed"), 0o600); err != nil {
				t.Error(err)
			}
		})
		calls := 0
		reload := func() error {
			calls++
			if calls == 2 || calls == 3 {
				return errors.New("not valid yet")
			}
			return nil
		}
		var log strings.Builder
		keystore.WatchCertificates(ctx, []string{"", path}, reload, zerolog.New(&log))
		if calls != 4 {
			t.Errorf("got %d reloads, want one at the start and three after the change", calls)
		}
		for _, line := range []string{"not valid yet", "reloaded the changed certificates"} {
			if strings.Count(log.String(), line) != 1 {
				t.Errorf("want %q once in the log:\n%s", line, &log)
			}
		}
	})
}
