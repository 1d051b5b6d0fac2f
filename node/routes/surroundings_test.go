package routes

// fakeNode is the Node, Mesh and Trials of a test. Where a field is nil, it answers like a node that has not started.
type fakeNode struct {
	unstarted
	known, memberSynced  <-chan struct{}
	adminAddress         func() string
	synced, mayApplyFile func() bool
	watchedFiles         func() map[string]string
	watchedElsewhere     func(file string) bool
	obstacle             func(question []byte) error
	try                  func(p *Proposal, question []byte, author string) error
}

func (n *fakeNode) Known() <-chan struct{}        { return n.known }
func (n *fakeNode) MemberSynced() <-chan struct{} { return n.memberSynced }

func (n *fakeNode) AdminAddress() string {
	if n.adminAddress == nil {
		return n.unstarted.AdminAddress()
	}
	return n.adminAddress()
}

func (n *fakeNode) Synced() bool {
	if n.synced == nil {
		return n.unstarted.Synced()
	}
	return n.synced()
}

func (n *fakeNode) MayApplyFile() bool {
	if n.mayApplyFile == nil {
		return n.unstarted.MayApplyFile()
	}
	return n.mayApplyFile()
}

func (n *fakeNode) WatchedFiles() map[string]string {
	if n.watchedFiles == nil {
		return n.unstarted.WatchedFiles()
	}
	return n.watchedFiles()
}

func (n *fakeNode) WatchedElsewhere(file string) bool {
	if n.watchedElsewhere == nil {
		return n.unstarted.WatchedElsewhere(file)
	}
	return n.watchedElsewhere(file)
}

func (n *fakeNode) Obstacle(question []byte) error {
	if n.obstacle == nil {
		return n.unstarted.Obstacle(question)
	}
	return n.obstacle(question)
}

func (n *fakeNode) Try(p *Proposal, question []byte, author string) error {
	if n.try == nil {
		return n.unstarted.Try(p, question, author)
	}
	return n.try(p, question, author)
}
