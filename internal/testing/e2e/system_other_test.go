//go:build !linux

package e2e

import (
	"errors"
	"os"
)

// Only the smoke tests run on other systems than Linux, and they call neither of these functions.

func setSoftLimit(int, int, uint64) (uint64, error) { return 0, errors.ErrUnsupported }

func dropFromPageCache(*os.File) error { return errors.ErrUnsupported }
