package match

import (
	"encoding/binary"
	"regexp/syntax"
	"slices"
)

// This file finds a path that matches some regular expressions and does not match others. Validation uses it to
// decide whether two routes can compete for a request.
//
// It runs the programs of all expressions side by side, and visits their combined states in breadth-first order.

// The number of combined states can be exponential, so the work is bounded. A step is one visit of an instruction.
const (
	// maxSteps bounds one search. Patterns of real configurations need a tenth of that.
	maxSteps = 1 << 20
	// baseSteps bounds all work of a PathSearch for a small table, to a fraction of a second.
	baseSteps = 1 << 24
	// stepsPerRoute raises that bound by about three usual searches for each route.
	stepsPerRoute = 1 << 15
)

// alphabet has the characters of canonical paths. Of the characters that no pattern tells apart, a result has the first.
const alphabet = "xabcdefghijklmnopqrstuvwyz/1023456789-_.~ABCDEFGHIJKLMNOPQRSTUVWXYZ!$&'()*+,;=:@%"

// A canonical path matches anyPath, and does not match dotSegments.
const (
	segment     = `(?:[^/%]|%[0-9A-F]{2})+`
	anyPath     = `/(?:` + segment + `(?:/` + segment + `)*/?)?`
	dotSegments = `.*/\.\.?(?:/.*)?`
)

// PathSearch runs searches within a shared bound on their work. The zero value is ready to use. It is not safe for
// concurrent use.
type PathSearch struct {
	steps    int
	routes   int
	programs map[string]*syntax.Prog
}

// Find returns a shortest canonical path that matches all required patterns and no forbidden pattern, or "" if there is
// no such path. A pattern must match the whole path. isCertain is false if the search was given up.
func (s *PathSearch) Find(required, forbidden []string) (path string, isCertain bool) {
	limit := min(s.steps+maxSteps, baseSteps+s.routes*stepsPerRoute)
	if s.steps >= limit {
		return "", false
	}
	p := product{search: s, required: len(required) + 1}
	var start state
	for _, pattern := range slices.Concat(required, []string{anyPath, dotSegments}, forbidden) {
		program, err := s.compile(pattern)
		if err != nil {
			return "", false
		}
		p.programs = append(p.programs, program)
		start.threads = append(start.threads, []uint32{uint32(program.Start)})
	}
	return p.explore(start, limit)
}

func (s *PathSearch) compile(pattern string) (*syntax.Prog, error) {
	if program := s.programs[pattern]; program != nil {
		return program, nil
	}
	parsed, err := syntax.Parse(pattern, syntax.Perl)
	if err != nil {
		return nil, err
	}
	program, err := syntax.Compile(parsed.Simplify())
	if err != nil {
		return nil, err
	}
	if s.programs == nil {
		s.programs = map[string]*syntax.Prog{}
	}
	s.programs[pattern] = program
	return program, nil
}

// product runs several programs on the same text.
type product struct {
	search   *PathSearch
	programs []*syntax.Prog
	required int // how many of the first programs must match; the others must not
}

// state has, for each program, the instructions at which it continues after it has read path.
type state struct {
	path    string
	threads [][]uint32
}

// key is the same for all states that have the same future.
func (s state) key() string {
	key := []byte{0}
	if syntax.IsWordChar(s.last()) {
		key[0] = 1
	}
	for _, threads := range s.threads {
		key = binary.AppendUvarint(key, uint64(len(threads)))
		for _, at := range threads {
			key = binary.AppendUvarint(key, uint64(at))
		}
	}
	return string(key)
}

// last returns the last character that was read, or -1.
func (s state) last() rune {
	if s.path == "" {
		return -1
	}
	return rune(s.path[len(s.path)-1])
}

// explore searches from start until the PathSearch has made limit steps.
func (p *product) explore(start state, limit int) (path string, isCertain bool) {
	characters := p.distinctCharacters()
	seen := map[string]bool{}
	for queue := []state{start}; len(queue) > 0; queue = queue[1:] {
		from := queue[0]
		if p.accepts(from) {
			return from.path, true
		}
		if p.search.steps >= limit {
			return "", false
		}
		// The next character matters to an assertion only by whether it belongs to a word.
		ready := map[bool][][]uint32{true: p.follow(from, 'x'), false: p.follow(from, '/')}
		for _, c := range characters {
			threads := p.read(ready[syntax.IsWordChar(c)], c)
			if threads == nil {
				continue
			}
			next := state{from.path + string(c), threads}
			if key := next.key(); !seen[key] {
				seen[key] = true
				queue = append(queue, next)
			}
		}
	}
	return "", true
}

// distinctCharacters returns one character of the alphabet for each group that all programs treat alike.
func (p *product) distinctCharacters() (characters []rune) {
	seen := map[string]bool{}
	for _, c := range alphabet {
		var readers []byte
		if syntax.IsWordChar(c) {
			readers = append(readers, 0)
		}
		position := uint64(0)
		for _, program := range p.programs {
			for i := range program.Inst {
				position++
				if reads(&program.Inst[i], c) {
					readers = binary.AppendUvarint(readers, position)
				}
			}
			p.search.steps += len(program.Inst)
		}
		if !seen[string(readers)] {
			seen[string(readers)] = true
			characters = append(characters, c)
		}
	}
	return characters
}

// accepts reports whether the path of s is a result.
func (p *product) accepts(s state) bool {
	for i, threads := range p.follow(s, -1) {
		matches := slices.ContainsFunc(threads, func(at uint32) bool {
			return p.programs[i].Inst[at].Op == syntax.InstMatch
		})
		if matches != (i < p.required) {
			return false
		}
	}
	return true
}

// follow advances each program to the instructions that read a character or report a match. next is the character that
// will be read, or -1 at the end of the path.
func (p *product) follow(s state, next rune) [][]uint32 {
	holding := syntax.EmptyOpContext(s.last(), next)
	all := make([][]uint32, len(p.programs))
	for i, program := range p.programs {
		visited := make([]bool, len(program.Inst))
		for pending := slices.Clone(s.threads[i]); len(pending) > 0; pending = pending[1:] {
			at := pending[0]
			if visited[at] {
				continue
			}
			visited[at] = true
			p.search.steps++
			switch instruction := &program.Inst[at]; instruction.Op {
			case syntax.InstAlt, syntax.InstAltMatch:
				pending = append(pending, instruction.Out, instruction.Arg)
			case syntax.InstCapture, syntax.InstNop:
				pending = append(pending, instruction.Out)
			case syntax.InstEmptyWidth:
				if syntax.EmptyOp(instruction.Arg)&^holding == 0 {
					pending = append(pending, instruction.Out)
				}
			default:
				all[i] = append(all[i], at)
			}
		}
	}
	return all
}

// read returns where the programs continue after c. It returns nil if a required program can no longer match.
func (p *product) read(ready [][]uint32, c rune) [][]uint32 {
	all := make([][]uint32, len(p.programs))
	for i, program := range p.programs {
		for _, at := range ready[i] {
			if reads(&program.Inst[at], c) {
				all[i] = append(all[i], program.Inst[at].Out)
			}
		}
		p.search.steps += 1 + len(ready[i])
		if len(all[i]) == 0 && i < p.required {
			return nil
		}
		slices.Sort(all[i])
		all[i] = slices.Compact(all[i])
	}
	return all
}

func reads(instruction *syntax.Inst, c rune) bool {
	switch instruction.Op {
	case syntax.InstRune, syntax.InstRune1:
		return instruction.MatchRune(c)
	case syntax.InstRuneAny, syntax.InstRuneAnyNotNL:
		return true
	}
	return false
}
