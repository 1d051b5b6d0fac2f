package staticfiles

import (
	"time"

	"github.com/meshgw/meshgw/dataplane/feature"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
)

const (
	budgetDivisor = 8   // the cache takes at most an eighth of the memory budget
	responseCost  = 512 // an estimate of the bytes that a file's validators and shared response take
)

// cache holds the files that were served, by path. It is safe for concurrent use.
type cache struct{ files *feature.Cache[*file] }

func newCache(host *feature.Host) cache { return cache{feature.NewCache[*file](host, budgetDivisor)} }

// get returns the cached file at path if it has the given version, and otherwise nil.
func (c cache) get(path string, v version) *file {
	f, ok := c.files.Get(message.UnsafeBytes(path), time.Time{})
	if !ok || f.version != v {
		return nil
	}
	return f
}

func (c cache) put(f *file) {
	c.files.Put(message.UnsafeBytes(f.path), f, responseCost+len(f.path)+cap(f.content), time.Time{})
}
