package feature_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/dataplane/feature"
)

// budget is the part of a data plane that a cache uses.
type budget struct {
	feature.Proxy
	size int64
	used int64
}

func (b *budget) MemoryBudget() int64 { return b.size }

func (b *budget) CountMemory(n int64) { b.used += n }

func newCache(budgetSize int64) (*feature.Cache[int], *budget) {
	b := &budget{size: budgetSize}
	return feature.NewCache[int](&feature.Host{Proxy: b}, 8), b
}

func TestCacheStaysWithinItsShareOfTheBudget(t *testing.T) {
	for size, limit := range map[int64]int64{8 << 20: 1 << 20, 1 << 30: 16 << 20, 0: 16 << 20} {
		c, b := newCache(size)
		for i := range 5000 {
			key := fmt.Append(nil, i%4000)
			c.Put(key, i, 8<<10, time.Time{})
			if got, ok := c.Get(key, time.Now()); !ok || got != i {
				t.Fatalf("got %d, %t for the latest key, want %d", got, ok, i)
			}
		}
		if b.used != c.Bytes() || b.used > limit || b.used < limit*9/10 {
			t.Errorf("with a budget of %d, the cache holds %d bytes and counts %d, want nearly %d", size, c.Bytes(), b.used, limit)
		}
	}
}

func TestExpiredAndDeletedValuesReturnTheirMemory(t *testing.T) {
	c, b := newCache(0)
	end := time.Unix(1000, 0)
	c.Put([]byte("lasting"), 1, 100, time.Time{})
	c.Put([]byte("brief"), 2, 100, end)
	if _, ok := c.Get([]byte("brief"), end.Add(-1)); !ok {
		t.Error("a value expired early")
	}
	if _, ok := c.Get([]byte("brief"), end); ok {
		t.Error("got an expired value")
	}
	c.Sweep(end)
	if _, ok := c.Get([]byte("lasting"), end); !ok {
		t.Error("the sweep removed a value that does not expire")
	}
	c.Delete([]byte("lasting"))
	if b.used != 0 {
		t.Errorf("the empty cache counts %d bytes", b.used)
	}
}

func TestOversizedValueRemovesOnlyItsPredecessor(t *testing.T) {
	c, _ := newCache(1 << 20)
	c.Put([]byte("a"), 1, 100, time.Time{})
	c.Put([]byte("b"), 2, 100, time.Time{})
	c.Put([]byte("a"), 3, 1<<20, time.Time{})
	_, hasA := c.Get([]byte("a"), time.Now())
	_, hasB := c.Get([]byte("b"), time.Now())
	if hasA || !hasB {
		t.Errorf("the cache has a: %t and b: %t, want only b", hasA, hasB)
	}
}

func TestGetDoesNotAllocate(t *testing.T) {
	c, _ := newCache(0)
	key := []byte(strings.Repeat("k", 1000))
	c.Put(key, 1, 0, time.Time{})
	if n := testing.AllocsPerRun(10, func() { c.Get(key, time.Time{}) }); n != 0 {
		t.Errorf("Get allocates %v times", n)
	}
}
