package routetable

import (
	"github.com/meshgw/meshgw/internal/text/textfile"
	"github.com/meshgw/meshgw/routetable/check"
)

// DidYouMean returns the end of an error message that suggests the known word most similar
// to word, or "" if none is similar or there are too many to compare.
func DidYouMean(word string, known map[string]struct{}) string {
	if len(known) > check.MaxList || len(word) > MaxName {
		return ""
	}
	return textfile.DidYouMean(word, known)
}
