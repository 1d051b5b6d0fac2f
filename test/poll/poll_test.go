package poll_test

import (
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/meshgw/meshgw/test/poll"
)

func TestWaitReturnsTheLastErrorAfterTheLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		err := poll.Wait(t.Context(), time.Minute, "the file ends", func() error { return io.EOF })
		if took := time.Since(began); !errors.Is(err, io.EOF) || took.Truncate(time.Second) != time.Minute {
			t.Errorf("got %v after %v, want io.EOF after a minute", err, took)
		}
	})
}

func TestWaitChecksAgainAfterACheckThatOutlastsTheLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		result := io.EOF
		poll.Within(t, time.Second, "the second check succeeds", func() error {
			time.Sleep(time.Minute)
			err := result
			result = nil
			return err
		})
	})
}
