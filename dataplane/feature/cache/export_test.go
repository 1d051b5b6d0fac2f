package cache

import "github.com/meshgw/meshgw/dataplane/feature"

// NewWithWaiting is like New, and also returns a function that counts the requests that wait for another request's fetch.
func NewWithWaiting(host *feature.Host, size int64) (_ feature.Feature, waiting func() int64) {
	c := newCache(host, size)
	return c.feature(), func() (n int64) {
		c.store.mu.Lock()
		defer c.store.mu.Unlock()
		for _, f := range c.store.flights {
			f.mu.Lock()
			n += int64(f.waiting)
			f.mu.Unlock()
		}
		return n
	}
}
