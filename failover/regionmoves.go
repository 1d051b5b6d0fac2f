package failover

// rounding is a share that is only the rounding error of other shares.
const rounding = 1e-9

// A Move says how the results of real requests have changed the share of a region. Shares are those of the node's
// requests.
type Move struct {
	In  float64 // the share that the region has got from failing or recovering regions
	Out float64 // the share that the region has lost

	Stuck bool // the region should lose requests, but no other region can take any
	Probe bool // the region is failing and has lost its requests, so a few of them have to test it

	Limited bool // a copy of Region.Limited
}

// moveFromFailing moves requests from failing and recovering regions to the other regions. It works on the finished
// split, so it rejects nothing: what fits nowhere else stays where it is.
func (s *RegionSplit) moveFromFailing(regions []Region, effective []float64, demand Demand) {
	earlier := 0.0
	for i, r := range regions {
		s.Moves[i].Probe = r.Fault != NoFault && effective[i] > 0 && earlier < 1-rounding
		earlier += s.Shares[i]
	}
	for i, r := range regions {
		excess := s.Shares[i] - (1 - r.Withheld)
		if r.Withheld == 0 || excess <= 0 {
			continue
		}
		wanted := s.Wanted
		if i == 0 {
			s.Wanted += excess * demand.Own
		}
		preferred := func(j int) float64 { return min(s.Levels[j], 1-regions[j].Withheld) }
		left := s.move(regions, i, excess, demand, preferred)
		if r.Fault != NoFault { // a region that has just recovered is still better than a failing region
			left = s.move(regions, i, left, demand, func(j int) float64 { return effective[j] })
		}
		if left == excess {
			s.Wanted = wanted
			s.Moves[i].Stuck = true
		}
		s.Moves[i].Out = excess - left
		s.Shares[i] -= s.Moves[i].Out
	}
	for i, share := range s.Shares {
		s.Moves[i].Probe = s.Moves[i].Probe && share < 1.0/probeShare
	}
}

// move offers a share of region from to the other regions, in failover order. most returns the largest share that a
// region may have afterwards. The result is the share that no region has taken.
func (s *RegionSplit) move(regions []Region, from int, left float64, demand Demand, most func(int) float64) float64 {
	for i, r := range regions {
		// A limited region is offered the requests of a failing region, but not those of a region that has recovered.
		isFull := (i > 0 && r.Room <= 0) || (r.Limited && regions[from].Fault == NoFault)
		if i == from || r.Fault != NoFault || r.Barred || isFull {
			continue
		}
		limit := most(i)
		if i > 0 {
			limit = min(limit, s.capacityShare(r, demand))
		}
		more := limit - s.Shares[i]
		if more < rounding {
			continue
		}
		if more > left-rounding {
			more = left
		}
		s.Shares[i] += more
		s.Moves[i].In += more
		left -= more
	}
	return left
}
