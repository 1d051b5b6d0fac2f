package cache

import (
	"crypto/sha256"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/meshgw/meshgw/dataplane/feature"
	"github.com/meshgw/meshgw/dataplane/feature/cache/httpcache"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
)

// entry is a stored response. It is immutable once it is in the store.
type entry struct {
	status  int
	fields  []message.Field
	body    []byte
	policy  httpcache.Policy
	variant [sha256.Size]byte // the hash of the request's values for policy.Vary
	tags    []string

	prepared atomic.Pointer[preparedHit]
	loans    atomic.Int32
}

// preparedHit is the response for all hits during one second, so that a hit allocates nothing.
type preparedHit struct {
	age      time.Duration
	response feature.Response
}

func (e *entry) isVariant(values []byte) bool {
	return len(e.policy.Vary) == 0 || sha256.Sum256(values) == e.variant
}

func (e *entry) hit(now time.Time) *feature.Response {
	age := e.policy.Age(now).Truncate(time.Second)
	p := e.prepared.Load()
	if p == nil || p.age != age {
		p = &preparedHit{age, *e.response(now, "hit")}
		e.prepared.Store(p)
	}
	return &p.response
}

// response returns the stored response with Age and Cache-Status. parameters begin the value of Cache-Status.
func (e *entry) response(now time.Time, parameters string) *feature.Response {
	age := int64(e.policy.Age(now) / time.Second)
	left := int64(e.policy.Lifetime()/time.Second) - age
	fields := message.Append(httpcache.Without(e.fields, "age"), "age", strconv.AppendInt(nil, age, 10))
	return &feature.Response{
		Status: e.status,
		Fields: appendStatus(fields, parameters+"; ttl="+strconv.FormatInt(left, 10)),
		Body:   e.body,

		FromUpstream: true,
	}
}

// appendStatus adds this cache to Cache-Status (RFC 9211), after the caches that are closer to the origin.
func appendStatus(fields []message.Field, parameters string) []message.Field {
	return message.Append(fields, "cache-status", []byte("meshgw; "+parameters))
}

// The memory of the structures around the bytes of a response.
const (
	entryCost = 768 // an entry and its prepared hit
	fieldCost = 128 // a message.Field in the entry and in the prepared hit
	textCost  = 16
)

func (e *entry) cost() int64 {
	n := entryCost + cap(e.body)
	for i := range e.fields {
		n += fieldCost + len(e.fields[i].Name) + len(e.fields[i].Value)
	}
	for _, text := range slices.Concat(e.tags, e.policy.Vary) {
		n += textCost + len(text)
	}
	return int64(n)
}
