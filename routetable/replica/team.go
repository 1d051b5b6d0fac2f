package replica

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/internal/state/crdt"
	"github.com/meshgw/meshgw/routetable"
)

// An object with the key team has that team as its source, whoever wrote it. The source looks like that of a program,
// so that the pruning and the rollbacks of every release leave the object alone.

const teamPrefix = programPrefix + "team:" // the name of a controller has no colon

// The bounds of one team's objects.
const (
	MaxTeamObjects = 1000
	MaxTeamBytes   = 1 << 20 // the sum of their JSON
)

// ErrOfOthers is the error of a team's Undo for a version that was not made for that team.
var ErrOfOthers = errors.New("a team can undo only its own changes")

// Team returns the declaration of a team, or nil. The caller must not modify it.
func (s *Store) Team(name string) *routetable.Team { return s.currentState().team(name) }

// Declarations returns a copy of a team's declaration, or of all declarations if team is empty.
func (s *Store) Declarations(team string) *routetable.Spec {
	content, _ := s.currentState().selectedContentAt(crdt.Stamp{}, func(id routetable.ID) bool {
		return id.Kind == routetable.KindTeam && (team == "" || id.Name == team)
	}) // only earlier versions can be missing
	return specOf(content)
}

// NewTeams returns the names of the teams that p declares and that were not declared before.
func (p *PreparedEdit) NewTeams() (names []string) {
	for _, w := range p.teamWrites() {
		if w.before == nil {
			names = append(names, w.Name)
		}
	}
	return names
}

// ChangesTeams reports whether p writes or deletes the declaration of a team.
func (p *PreparedEdit) ChangesTeams() bool { return len(p.teamWrites()) > 0 }

func (p *PreparedEdit) teamWrites() (all []write) {
	if p.changeset == nil {
		return nil
	}
	for _, w := range p.changeset.writes {
		if w.Kind == routetable.KindTeam {
			all = append(all, w)
		}
	}
	return all
}

// BaseTable returns the table that was in service when p was prepared. It is nil if p changes nothing.
func (p *PreparedEdit) BaseTable() *routetable.Table { return p.baseTable }

// TeamSpec returns a copy of a team's objects at a version, as SpecAt does. The zero stamp is the current version.
func (s *Store) TeamSpec(team string, version crdt.Stamp) (*routetable.Spec, error) {
	content, err := s.currentState().selectedContentAt(version, func(id routetable.ID) bool {
		return prefixOf(id) == team
	})
	maps.DeleteFunc(content, func(id routetable.ID, data []byte) bool { return !hasTeamKey(id.Kind, data) })
	return specOf(content), err
}

// TeamHistory is like History, but has only the changes of a team's objects and declaration, whoever made them.
func (s *Store) TeamHistory(team string) (all []Revision) {
	for _, c := range slices.Backward(s.currentState().history) {
		own := *c
		own.writes = nil
		for _, w := range c.writes {
			if teamOfSource(w.source) == team || w.ID == teamID(team) {
				own.writes = append(own.writes, w)
			}
		}
		if len(own.writes) > 0 {
			all = append(all, own.revision())
		}
	}
	return all
}

// IsPruned reports whether an edit with Prune deletes an object that it leaves out. team is the Team of that edit.
func (s *Store) IsPruned(id routetable.ID, team string) bool {
	return isPrunedBy(team, s.currentState().sourceOf(id))
}

// AddTeamKeys adds the key team to the objects of spec, as an edit that deletes nothing would.
func (s *Store) AddTeamKeys(spec *routetable.Spec) {
	e := Edit{Spec: spec}
	s.currentState().addTeamKeys(e, namedBy(e))
}

func isPrunedBy(team, source string) bool {
	return !isController(source) && teamOfSource(source) == team
}

// teamOfSource returns the name of the team that a source stands for, or "".
func teamOfSource(source string) string {
	team, _ := splitAuthor(source)
	return team
}

// joinAuthor returns the author of a changeset that a caller makes for a team, which may be empty.
func joinAuthor(team, caller string) string {
	if team == "" {
		return caller
	}
	return teamPrefix + team + " " + caller
}

func splitAuthor(author string) (team, caller string) {
	rest, isOfTeam := strings.CutPrefix(author, teamPrefix)
	if !isOfTeam {
		return "", author
	}
	team, caller, _ = strings.Cut(rest, " ")
	return team, caller
}

// team returns the team for which c was made, or "".
func (c *changeset) team() string { return teamOfSource(c.author) }

func teamID(name string) routetable.ID { return routetable.ID{Kind: routetable.KindTeam, Name: name} }

func (s *state) team(name string) (team *routetable.Team) {
	if e := s.entries.get(teamID(name)); e != nil {
		team, _ = e.object.(*routetable.Team)
	}
	return team
}

// isForTeams reports whether teams can own objects of a kind.
func isForTeams(kind string) bool {
	return kind == routetable.KindRoute || kind == routetable.KindUpstream || kind == routetable.KindLimit
}

// prefixOf returns the name of the team that would own an object, or "" if no team could.
func prefixOf(id routetable.ID) string {
	prefix, rest, _ := strings.Cut(id.Name, ".")
	if rest == "" || !isForTeams(id.Kind) {
		return ""
	}
	return prefix
}

// hasTeamKey reports whether the stored form of an object names a team.
func hasTeamKey(kind string, data []byte) bool {
	if !bytes.Contains(data, []byte(`"team"`)) {
		return false
	}
	o, err := new(objectReader).read(kind, data)
	return err == nil && routetable.TeamOf(o) != ""
}

// addTeamKeys adds the key team to the objects of e that have the prefix of e's team, or of a team that is declared
// after e.
func (s *state) addTeamKeys(e Edit, named namedObjects) {
	add := func(key *string, id routetable.ID) {
		team := prefixOf(id)
		if *key != "" || team == "" {
			return
		}
		stored := s.entries.get(teamID(team))
		isKept := stored != nil && !stored.deleted() && !named.deletes(e, stored)
		if isKept || team == e.Team || named.written[teamID(team)] {
			*key = team
		}
	}
	all := e.Spec.Objects()
	for _, r := range all.Routes {
		add(&r.Team, r.ID())
	}
	for _, u := range all.Upstreams {
		add(&u.Team, u.ID())
	}
	for _, l := range all.Limits {
		add(&l.Team, l.ID())
	}
}

// checkTeamsEdit returns an error if the edit of a team would write or delete anything but the team's own objects.
func (s *state) checkTeamsEdit(e Edit) error {
	var errs routetable.Problems
	if len(e.Spec.Owners) > 0 {
		errs = append(errs, routetable.Problem{Path: "owners[0]", Message: "a team cannot name owners"})
	}
	places := map[string]int{}
	all := e.Spec.Objects()
	for o := range all.All {
		id := o.ID()
		p := routetable.Problem{Object: id.String(), Path: pathOf(id, places[id.Kind])}
		places[id.Kind]++
		switch {
		case !isForTeams(id.Kind):
			p.Message = "a team can write only routes, upstreams and limits: ask an operator"
		case prefixOf(id) != e.Team:
			p.Path += ".name"
			p.Message = fmt.Sprintf("the names of team %[1]s begin with \"%[1]s.\": write %[1]s.%[2]s", e.Team, id.Name)
		case routetable.TeamOf(o) != e.Team:
			p.Path += ".team"
			p.Message = fmt.Sprintf("expected %s, or no such key", e.Team)
		default:
			continue
		}
		errs = append(errs, p)
	}
	for _, object := range e.Delete {
		id := routetable.ParseID(object)
		old := s.entries.get(id)
		isOfOthers := old != nil && !old.deleted() && teamOfSource(old.source) != e.Team
		if prefixOf(id) != e.Team || isOfOthers {
			message := fmt.Sprintf("%s %s does not belong to team %s", id.Kind, id.Name, e.Team)
			errs = append(errs, routetable.Problem{Object: object, Message: message})
		}
	}
	return errs.Err()
}

// pathOf returns the place of an object in a route file. index counts the objects of its kind.
func pathOf(id routetable.ID, index int) string {
	switch id.Kind {
	case routetable.KindSetting:
		return id.Name
	case routetable.KindAccess:
		return fmt.Sprintf("access[%d]", index)
	}
	return fmt.Sprintf("%ss[%d]", id.Kind, index)
}

// affectedBy returns a function that reports whether an edit of a team can make a stored object invalid, or needs that
// object to be validated. It leaves out the routes of other teams, unless these teams may use this team's objects.
func (s *state) affectedBy(team string) func(*entry) bool {
	if team == "" {
		return func(*entry) bool { return true }
	}
	isUser := map[string]bool{"": true, team: true}
	isOwn := func(object string) bool { return prefixOf(routetable.ParseID(object)) == team }
	for _, e := range s.entries.ofKind(routetable.KindTeam) {
		if other, ok := e.object.(*routetable.Team); ok && slices.ContainsFunc(other.Uses, isOwn) {
			isUser[other.Name] = true
		}
	}
	return func(e *entry) bool { return e.Kind != routetable.KindRoute || isUser[teamOfSource(e.source)] }
}

// leniency says which errors between objects an operator's edit may leave in the objects of teams. These objects are
// then not served.
type leniency struct {
	// isSame has the declarations and the objects of teams that the edit writes as they are stored, as an export does.
	// They may keep the errors that they have.
	isSame map[routetable.ID]bool
	// mayBreak has the teams whose stored objects may get new errors, so that operators can narrow or remove a team at
	// any time. It lacks the teams that may still use an object which the edit deletes.
	mayBreak map[string]bool
}

func (s *state) leniencyOf(e Edit, named namedObjects) (l leniency) {
	if e.Team != "" {
		return l
	}
	l.isSame = map[routetable.ID]bool{}
	changesTeams := false
	all := e.Spec.Objects()
	for o := range all.All {
		if id := o.ID(); id.Kind == routetable.KindTeam || routetable.TeamOf(o) != "" {
			data, err := routetable.StoredJSON(o)
			l.isSame[id] = err == nil && bytes.Equal(data, s.dataOf(id))
			changesTeams = changesTeams || (id.Kind == routetable.KindTeam && !l.isSame[id])
		}
	}
	isDeleted := func(object string) bool {
		old := s.entries.get(routetable.ParseID(object))
		return old != nil && named.deletes(e, old)
	}
	l.mayBreak = map[string]bool{}
	for _, old := range s.entries.ofKind(routetable.KindTeam) {
		isRemoved := named.deletes(e, old)
		changesTeams = changesTeams || isRemoved
		team, isDeclared := old.object.(*routetable.Team)
		l.mayBreak[old.Name] = isRemoved || !isDeclared || !slices.ContainsFunc(team.Uses, isDeleted)
	}
	for _, team := range all.Teams {
		l.mayBreak[team.Name] = !slices.ContainsFunc(team.Uses, isDeleted)
	}
	if !changesTeams {
		l.mayBreak = nil
	}
	return l
}

// teamSize is the number and the size of a team's objects.
type teamSize struct{ objects, bytes int }

func (s *state) sizeOfTeam(team string) (size teamSize) {
	for _, e := range s.withPrefix(team) {
		size.objects++
		size.bytes += len(e.data)
	}
	return size
}

// withPrefix returns the routes, upstreams and limits whose names have the prefix of a team.
func (s *state) withPrefix(team string) (all entries) {
	for _, kind := range []string{routetable.KindUpstream, routetable.KindRoute, routetable.KindLimit} {
		from, _ := s.entries.find(routetable.ID{Kind: kind, Name: team + "."})
		to, _ := s.entries.find(routetable.ID{Kind: kind, Name: team + "/"}) // the character after the dot
		all = append(all, s.entries[from:to].filter(func(e *entry) bool { return !e.deleted() })...)
	}
	return all
}

// checkTeamSizes returns an error for each team that p makes too large. After a merge, a team may exceed its bounds,
// and can then still shrink.
func (p *PreparedEdit) checkTeamSizes() (errs routetable.Problems) {
	isChecked := map[string]bool{"": true}
	for _, w := range p.changeset.writes {
		team := teamOfSource(w.source)
		if isChecked[team] {
			continue
		}
		isChecked[team] = true
		before := p.base.sizeOfTeam(team)
		after := p.next.sizeOfTeam(team)
		if after.objects > max(MaxTeamObjects, before.objects) || after.bytes > max(MaxTeamBytes, before.bytes) {
			const format = "team %s would have %d objects with %d bytes, but may have up to %d with %d MiB"
			message := fmt.Sprintf(format, team, after.objects, after.bytes, MaxTeamObjects, MaxTeamBytes>>20)
			errs = append(errs, routetable.Problem{Message: message})
		}
	}
	return errs
}

// checkTeamPrefixes returns an error if p declares a team whose prefix others use, or gives them an object with the
// prefix of a team.
func (p *PreparedEdit) checkTeamPrefixes() (errs routetable.Problems) {
	for _, w := range p.changeset.writes {
		var named entries
		switch {
		case w.deleted():
		case w.Kind == routetable.KindTeam && w.before == nil:
			named = p.next.withPrefix(w.Name)
		case teamOfSource(w.source) == "" && p.next.team(prefixOf(w.ID)) != nil:
			named = entries{w.entry}
		}
		if at := slices.IndexFunc(named, func(e *entry) bool { return teamOfSource(e.source) == "" }); at >= 0 {
			const format = "%s %s has the prefix of team %s, but does not belong to it: rename one of them, " +
				"or apply the object together with the team's declaration to hand it over"
			e := named[at]
			message := fmt.Sprintf(format, e.Kind, e.Name, prefixOf(e.ID))
			errs = append(errs, routetable.Problem{Object: w.String(), Message: message})
		}
	}
	return errs
}
