package telemetry

import (
	"encoding/binary"
	"maps"
	"math/bits"
	"slices"
	"sync/atomic"
	"time"
)

// Sketch is a histogram of durations with log-linear buckets, like HdrHistogram.
// Quantiles have an error below 2 % from 4 us to 9 min; other durations count in the
// first or last bucket. All sketches have the same buckets, so those of several nodes can
// be added. Add is safe for concurrent use. The zero value is empty.
type Sketch struct {
	octaves [octaves]atomic.Pointer[octave]
}

const (
	unit      = 128 * time.Nanosecond // width of the finest buckets
	perOctave = 32                    // buckets; each octave after the first doubles their width
	octaves   = 28
)

type octave [perOctave]atomic.Uint32

// bucketOf returns the bucket of a duration.
func bucketOf(d time.Duration) int {
	n := uint64(max(0, d) / unit)
	if n < perOctave {
		return int(n)
	}
	o := bits.Len64(n) - 5
	if o >= octaves {
		return octaves*perOctave - 1
	}
	return o*perOctave + int(n>>(o-1)) - perOctave
}

// middle returns the duration in the middle of a bucket.
func middle(bucket int) time.Duration {
	o := bucket / perOctave
	i := time.Duration(bucket % perOctave)
	if o == 0 {
		return i*unit + unit/2
	}
	width := unit << (o - 1)
	return (perOctave+i)*width + width/2
}

// Add counts a duration.
func (s *Sketch) Add(d time.Duration) {
	b := bucketOf(d)
	at := &s.octaves[b/perOctave]
	o := at.Load()
	if o == nil {
		at.CompareAndSwap(nil, new(octave))
		o = at.Load()
	}
	o[b%perOctave].Add(1)
}

func (s *Sketch) clear() {
	for i := range s.octaves {
		if o := s.octaves[i].Load(); o != nil {
			for j := range o {
				o[j].Store(0)
			}
		}
	}
}

// addTo adds the counts of s to b.
func (s *Sketch) addTo(b Buckets) {
	for i := range s.octaves {
		if o := s.octaves[i].Load(); o != nil {
			for j := range o {
				if n := o[j].Load(); n > 0 {
					b[i*perOctave+j] += uint64(n)
				}
			}
		}
	}
}

// Buckets has counts by bucket. Nodes exchange it as JSON.
type Buckets map[int]uint64

// Add adds the counts of o.
func (b Buckets) Add(o Buckets) {
	for bucket, n := range o {
		b[bucket] += n
	}
}

// Quantiles returns the durations for shares, which are ascending values in [0,1]. The
// result is all zeros if b is empty.
func (b Buckets) Quantiles(shares ...float64) []time.Duration {
	var total, below uint64
	var used []int
	for bucket, n := range b {
		total += n
		if bucket >= 0 && bucket < octaves*perOctave {
			used = append(used, bucket)
		}
	}
	slices.Sort(used)
	out := make([]time.Duration, len(shares))
	next := 0
	for _, bucket := range used {
		below += b[bucket]
		for next < len(shares) && below > 0 && float64(below) >= shares[next]*float64(total) {
			out[next] = middle(bucket)
			next++
		}
	}
	return out
}

// pack encodes b as pairs of varints: the distance to the bucket before, and the count.
func (b Buckets) pack() []byte {
	packed := []byte{}
	last := 0
	for _, bucket := range slices.Sorted(maps.Keys(b)) {
		packed = binary.AppendUvarint(packed, uint64(bucket-last))
		packed = binary.AppendUvarint(packed, b[bucket])
		last = bucket
	}
	return packed
}

// addPacked adds the result of pack. It ignores what is damaged.
func (b Buckets) addPacked(packed []byte) {
	last := uint64(0)
	for len(packed) > 0 {
		distance, n := binary.Uvarint(packed)
		if n <= 0 || distance >= octaves*perOctave {
			return
		}
		packed = packed[n:]
		count, n := binary.Uvarint(packed)
		last += distance
		if n <= 0 || last >= octaves*perOctave {
			return
		}
		packed = packed[n:]
		b[int(last)] += count
	}
}
