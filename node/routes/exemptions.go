package routes

import (
	"errors"

	"github.com/meshgw/meshgw/internal/text/prose"
	"github.com/meshgw/meshgw/routetable"
)

// maxOlderNodes is how many nodes a refusal names.
const maxOlderNodes = 3

// withUpgradeAdvice extends, in place, the problems that ask for exempt_from while some members do not know that key.
func (r *Routes) withUpgradeAdvice(err error) error {
	errs, ok := errors.AsType[routetable.Problems](err)
	if !ok {
		return err
	}
	older := r.mesh.OlderNodes()
	for i := range errs {
		if len(older) > 0 && routetable.NeedsExemption(errs[i].Name) {
			errs[i].Message += ". Earlier releases do not know that key, so first finish the upgrade of " +
				prose.List(older, maxOlderNodes)
		}
	}
	return err
}
