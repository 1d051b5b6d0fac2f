package check

import (
	"strconv"
	"strings"
)

// Statuses parses a status of HTTP, a class or a range: 200, 2xx, 200-299.
func Statuses(text string) (low, high int, ok bool) {
	first, last, ranged := strings.Cut(text, "-")
	if class, isClass := strings.CutSuffix(text, "xx"); isClass {
		first = class + "00"
		last = class + "99"
		ranged = true
	}
	if !ranged {
		last = first
	}
	low, err1 := strconv.Atoi(first)
	high, err2 := strconv.Atoi(last)
	areNumbers := err1 == nil && err2 == nil
	haveThreeDigits := len(first) == 3 && len(last) == 3
	isValidRange := low >= 100 && low <= high && high <= 599
	return low, high, areNumbers && haveThreeDigits && isValidRange
}
