package limits

const (
	// maxPushed is how many records are sent one by one. Peers fetch more at once.
	maxPushed = 2000

	// costlyRecords is from how many records a repair costs much more than the changes that it finds.
	costlyRecords = 1000
)

// Digest implements gossip.State.
func (s *State) Digest() []byte { return s.ShortDigest() }

// IsCostlyToRepair makes package gossip wait for the changes that are on their way, before it compares summaries.
func (s *State) IsCostlyToRepair() bool {
	entries, _ := s.Size()
	return entries >= costlyRecords
}

// Changes implements gossip.State.
func (s *State) Changes(limit int) (data []byte, oversized bool) {
	if s.isAdding.Load() {
		return nil, false // a gossip round must leave the batch to the push that follows
	}
	if s.SkipChanges(maxPushed) {
		return nil, true
	}
	return s.Map.Changes(limit)
}
