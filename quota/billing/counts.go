package billing

import "github.com/meshgw/meshgw/quota"

// Count is what one key of a monthly quota has used.
type Count struct {
	Limit    uint64 // as in quota.Record
	Used     int64  // since the last reset
	WasReset bool
	Extra    int64 // what the key may use beyond its quota
}

// Counts has the counts of the periods that end in one month.
type Counts interface {
	// Of returns the count of a key, which is zero if the key is unknown.
	Of(l *quota.Limit, k quota.Key) Count
	// All returns the counts of all keys. The result must not be modified.
	All() map[quota.Key]Count
	// Gap explains why counts may be missing. It is empty if the counts are complete.
	Gap() string
}
