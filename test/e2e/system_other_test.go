//go:build !linux

package e2e

import "errors"

// Only the smoke tests run on other systems than Linux, and they do not call this function.

func setSoftLimit(int, int, uint64) (uint64, error) { return 0, errors.ErrUnsupported }
