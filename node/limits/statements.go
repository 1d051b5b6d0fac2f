package limits

import (
	"github.com/meshgw/meshgw/quota/billing"
	"github.com/meshgw/meshgw/quota/statement"
)

// Select returns what the statements of some tenants in a month are made from.
func (l *Limiter) Select(month billing.Month, selection statement.Selection) (*statement.Sheet, error) {
	accounts := l.state.books
	sheet, err := accounts.Select(month, selection, l.mesh.Peers())
	if err != nil {
		return nil, err
	}
	sheet.Gap = l.withOwnGaps(month, sheet.Gap, accounts.Archive().Has(month))
	return sheet, nil
}
