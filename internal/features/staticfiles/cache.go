package staticfiles

import (
	"sync"

	"github.com/meshgw/meshgw/internal/filter"
)

const (
	maxCacheBytes = 16 << 20
	budgetShare   = 8       // the cache takes at most one part in so many of the memory budget
	entryCost     = 1 << 10 // bytes of a file in the cache, besides its path and content
)

// cache holds the files that were served, by path. It counts against the node's memory budget, and is safe
// for concurrent use.
type cache struct {
	host *filter.Host

	mu    sync.RWMutex
	files map[string]*file
	size  int64
}

func newCache(host *filter.Host) *cache { return &cache{host: host, files: map[string]*file{}} }

// get returns the cached file at path if it has the given version, and otherwise nil.
func (c *cache) get(path string, v version) *file {
	c.mu.RLock()
	f := c.files[path]
	c.mu.RUnlock()
	if f == nil || f.version != v {
		return nil
	}
	return f
}

// put adds f, and evicts random files if the cache is full. The cache does not shrink when the node is short
// of memory, because the node would then have to hash files for every request.
func (c *cache) put(f *file) {
	limit := int64(maxCacheBytes)
	if budget := c.host.Proxy.MemoryBudget(); budget > 0 {
		limit = min(limit, budget/budgetShare)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	before := c.size
	if old := c.files[f.path]; old != nil {
		c.remove(old)
	}
	for _, victim := range c.files {
		if c.size+f.cost() <= limit {
			break
		}
		c.remove(victim)
	}
	c.files[f.path] = f
	c.size += f.cost()
	c.host.Proxy.CountMemory(c.size - before)
}

func (c *cache) remove(f *file) {
	delete(c.files, f.path)
	c.size -= f.cost()
}

func (c *cache) bytes() int64 {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.size
}

func (f *file) cost() int64 { return int64(entryCost + len(f.path) + cap(f.content)) }
