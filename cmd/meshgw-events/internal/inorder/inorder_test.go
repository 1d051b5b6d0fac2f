package inorder_test

import (
	"sync"
	"testing"

	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/inorder"
)

func TestKeysWaitOnlyForThemselves(t *testing.T) {
	q := inorder.New()
	release := make(chan struct{})
	var mu sync.Mutex
	var got []int
	for i := range 10 {
		q.Add("slow", func() {
			<-release
			mu.Lock()
			defer mu.Unlock()
			got = append(got, i)
		})
	}
	var others sync.WaitGroup
	for i := range 30 {
		others.Add(1)
		q.Add([]string{"", "a", "b"}[i%3], others.Done)
	}
	others.Wait() // although slow still waits
	close(release)
	q.Wait()
	for i := range 10 {
		if len(got) != 10 || got[i] != i {
			t.Fatalf("got %v", got)
		}
	}
}
