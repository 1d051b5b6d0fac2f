package gossip

// PartSize is from how many bytes a result of State.Delta may be a part of what a peer lacks.
const PartSize = 8 << 20

// A State is a value of which every node has a replica: routes, node reports, health,
// bans, used quotas. This package moves its bytes and does not know what they mean.
//
// Merge must be commutative, associative and idempotent (a CRDT). Then all replicas become
// equal whatever is lost, repeated or reordered. All methods may be called from several
// goroutines at once. None may wait for the network, a timer or another State.
//
// A State may also have the method IsCostlyToRepair() bool. While that returns true, a replica
// that differs from a peer's is repaired only if the difference lasts.
type State interface {
	// Digest summarises the content, for example as a version vector. Equal contents have
	// equal digests, and Delta can tell from a digest what its sender lacks.
	Digest() []byte

	// Delta returns the entries that the sender of digest lacks, encoded for Merge; nil if
	// it lacks none. A nil digest asks for all entries. If that is more than PartSize bytes, it
	// may return a part of them: the peer will ask again. The error means that digest is malformed.
	Delta(digest []byte) ([]byte, error)

	// Changes returns changes that it has not returned before, written here or merged from
	// peers, encoded for Merge in at most limit bytes; nil if none is left. A change that
	// is larger than limit is skipped and oversized is true. Peers are then told to fetch
	// it, and get it from Delta.
	Changes(limit int) (data []byte, oversized bool)

	// Merge merges what Delta or Changes of another node returned. What is new here is
	// then returned by Changes, and so forwarded. data is not kept. An error means that
	// nothing was merged, unless the error has a method Partial() bool that returns true.
	// If the error has a method Kind() string, that is the reason in metrics, otherwise
	// "malformed".
	Merge(data []byte) error
}

// An ExtendedState is a State whose digest has a base part and an extension. Nodes announce the hashes of both
// separately. Peers compare them in that form, and would otherwise exchange equal replicas without end.
type ExtendedState interface {
	State

	// BaseDigest returns the digest without the extension.
	BaseDigest() []byte
}
