package smallsort_test

import (
	"cmp"
	"slices"
	"testing"

	"github.com/meshgw/meshgw/internal/smallsort"
)

func TestTheOrderIsThatOfPackageSlices(t *testing.T) {
	var list []int
	for i := range 100 {
		list = append(list, i*37%101)
	}
	want := slices.Sorted(slices.Values(list))
	if got := smallsort.SortedFunc(slices.Values(list), cmp.Compare); !slices.Equal(got, want) {
		t.Errorf("SortedFunc: got %v, want %v", got, want)
	}

	byLastDigit := func(a, b int) int { return a%10 - b%10 }
	want = slices.SortedStableFunc(slices.Values(list), byLastDigit)
	smallsort.SortStableFunc(list, byLastDigit)
	if !slices.Equal(list, want) {
		t.Errorf("SortStableFunc: got %v, want %v", list, want)
	}
}
