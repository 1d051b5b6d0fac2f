package routes

import (
	"fmt"
	"strconv"

	"github.com/meshgw/meshgw/internal/state/saved"
)

// ConfirmService tells another node that this node has saved a route table. The request is a version in decimal.
const ConfirmService = "routes-confirm"

// ServeConfirm answers a call of ConfirmService.
func (r *Routes) ServeConfirm(request []byte) ([]byte, error) {
	version, err := strconv.ParseUint(string(request), 10, 64)
	if err != nil {
		return nil, fmt.Errorf("decode version: %w", err)
	}
	if r.Table().Version() < version {
		return nil, saved.ErrNotArrived
	}
	return nil, r.Flush()
}
