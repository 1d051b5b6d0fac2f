package routes

import (
	"errors"
	"fmt"
)

// This file attaches a code of api.Pending to an error, so that the error's wording is free to change.

// codedError is an error with a value of api.Pending.Code.
type codedError struct {
	error
	code string
}

func (e codedError) Unwrap() error { return e.error }

// PendingErrorf is like fmt.Errorf, but gives the error a code.
func PendingErrorf(code, format string, args ...any) error {
	return codedError{fmt.Errorf(format, args...), code}
}

// pendingCode returns the code of err, or an empty string if it has none.
func pendingCode(err error) string {
	coded, _ := errors.AsType[codedError](err)
	return coded.code
}
