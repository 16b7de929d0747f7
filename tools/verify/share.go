package main

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// sampleDigits is the number of hexadecimal digits of a commit that select a sample.
const sampleDigits = 8

// fullSample is the name of the sample that has everything.
const fullSample = "full"

// wholeShare describes a share that omits nothing.
const wholeShare = "all"

var commitDigits = regexp.MustCompile(fmt.Sprintf("^[0-9a-f]{%d,}$", sampleDigits))

// sample selects the work of a run.
type sample struct {
	name string // the first digits of a commit, or fullSample
	turn uint64
}

func (s sample) full() bool { return s.name == fullSample }

// findSample returns the sample of a revision. A hash need not exist in this clone.
func findSample(ctx context.Context, revision string) (s sample, err error) {
	if !commitDigits.MatchString(revision) {
		revision, err = output(ctx, "git", "rev-parse", "--verify", "--end-of-options", revision+"^{commit}")
		if err != nil {
			return s, fmt.Errorf("SAMPLE must name a commit: %w", err)
		}
	}
	s.name = revision[:sampleDigits]
	s.turn, err = strconv.ParseUint(s.name, 16, 64)
	return s, err
}

// share is the part of a step that a sample runs. The step's work is divided into parts, and consecutive turns
// rotate through them. A share counts its choices for the report.
type share struct {
	turn    uint64
	parts   int
	tallies []tally
}

type tally struct {
	unit         string
	taken, total int
}

func (s *share) whole() bool { return s.parts == 1 }

func (s *share) count(unit string, taken, total int) {
	i := slices.IndexFunc(s.tallies, func(t tally) bool { return t.unit == unit })
	if i < 0 {
		i = len(s.tallies)
		s.tallies = append(s.tallies, tally{unit: unit})
	}
	s.tallies[i].taken += taken
	s.tallies[i].total += total
}

// String describes the choices so far.
func (s *share) String() string {
	var texts []string
	for _, t := range s.tallies {
		if t.taken < t.total {
			texts = append(texts, fmt.Sprintf("%d of %d %s", t.taken, t.total, t.unit))
		}
	}
	if texts == nil {
		return wholeShare
	}
	return strings.Join(texts, ", ")
}

// part returns the index of the part whose turn it is.
func (s *share) part() int { return int(s.turn % uint64(s.parts)) }

// takes reports whether indivisible work runs, which belongs to the given part.
func (s *share) takes(unit string, part int) bool {
	if s.parts == onlyInFull || part%s.parts != s.part() {
		s.count(unit, 0, 1)
		return false
	}
	s.count(unit, 1, 1)
	return true
}

// byName returns the names whose turn it is, which may be none. The part of a name does not depend on the other names,
// so a fix that adds a test does not shift the sample.
func (s *share) byName(unit string, names []string) []string {
	taken := namesInPart(names, s.part(), s.parts)
	s.count(unit, len(taken), len(names))
	return taken
}

// atLeastOne is like byName, but replaces an empty part with the next one.
func (s *share) atLeastOne(unit string, names []string) (taken []string) {
	for i := 0; i < s.parts && taken == nil; i++ {
		taken = namesInPart(names, (s.part()+i)%s.parts, s.parts)
	}
	s.count(unit, len(taken), len(names))
	return taken
}

func namesInPart(names []string, part, parts int) (taken []string) {
	for _, name := range names {
		hash := sha256.Sum256([]byte(name))
		if binary.BigEndian.Uint64(hash[:])%uint64(parts) == uint64(part) {
			taken = append(taken, name)
		}
	}
	return taken
}

// byPosition divides a short list that rarely changes into equal parts, none of which is empty.
func (s *share) byPosition(unit string, names []string) (taken []string) {
	parts := min(s.parts, len(names))
	for i, name := range names {
		if uint64(i%parts) == s.turn%uint64(parts) {
			taken = append(taken, name)
		}
	}
	s.count(unit, len(taken), len(names))
	return taken
}

// scale returns the share of a number of repetitions, but no fewer than least.
func (s *share) scale(unit string, total, least int) int {
	taken := max(least, (total+s.parts-1)/s.parts)
	s.count(unit, taken, total)
	return taken
}

// shorten returns the share of a duration.
func (s *share) shorten(what string, total time.Duration) time.Duration {
	return time.Duration(s.scale("seconds of "+what, int(total.Seconds()), 1)) * time.Second
}
