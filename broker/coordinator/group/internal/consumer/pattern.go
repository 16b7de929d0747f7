package consumer

import (
	"errors"
	"regexp"
	"regexp/syntax"
	"slices"
	"time"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/broker/coordinator/group/internal/codec"
	"github.com/moldau/moldau/broker/coordinator/group/internal/modern"
	"github.com/moldau/moldau/broker/partition/coord"
	"github.com/moldau/moldau/clock"
)

// pattern is a regular expression that members subscribe to, with the topics that it matches.
type pattern struct {
	regex    string
	members  int
	resolved bool
	topics   []string // sorted

	compiled   *regexp.Regexp  // nil until this coordinator resolves the pattern
	size       int             // of compiled
	resolvedAt clock.Mono      // start of the last resolution
	authorizer *acl.Authorizer // the ACLs of the last resolution
	outdated   bool            // a new topic may match
	resolving  bool
}

const (
	// resolveIntervalMin is the minimum time between two resolutions of a pattern.
	resolveIntervalMin = time.Second
	// resolveWorkMax limits one step of a resolution. Each topic costs the size of the regular
	// expression.
	resolveWorkMax = 100_000
	// regexSizeMax is the maximum size of a regular expression with its repetitions expanded.
	regexSizeMax = 100_000
)

// compile compiles a regular expression that must match a whole topic name. Kafka and Go both use the
// RE2 syntax. compile also returns the expression's size.
func compile(regex string) (*regexp.Regexp, int, error) {
	parsed, err := syntax.Parse(regex, syntax.Perl)
	if err != nil {
		return nil, 0, err
	}
	size := regexSize(parsed)
	if size > regexSizeMax {
		return nil, 0, &syntax.Error{Code: syntax.ErrLarge}
	}
	compiled, err := regexp.Compile(`\A(?:` + parsed.String() + `)\z`)
	return compiled, size, err
}

// regexSize estimates the number of instructions of a compiled expression.
func regexSize(re *syntax.Regexp) int {
	n := 1 + len(re.Rune)
	for _, sub := range re.Sub {
		n += regexSize(sub)
	}
	if re.Op == syntax.OpRepeat {
		n *= max(re.Min, re.Max, 1)
	}
	return n
}

// regexProblem returns the reason for a syntax error, without the expression.
func regexProblem(err error) string {
	if e, ok := errors.AsType[*syntax.Error](err); ok {
		return e.Code.String()
	}
	return err.Error()
}

// pattern returns the group's pattern for a regular expression, which it creates if necessary.
func (g *Group) pattern(regex string) *pattern {
	if g.patterns[regex] == nil {
		g.patterns[regex] = &pattern{regex: regex}
	}
	return g.patterns[regex]
}

// matched returns the topics that a member subscribes to through its regular expression.
func (g *Group) matched(mb *member) []string {
	if p := g.patterns[mb.regex]; p != nil {
		return p.topics
	}
	return nil
}

func (g *Group) indexPattern(p *pattern, by int) {
	for _, name := range p.topics {
		g.subscribed.add(name, by)
	}
}

// dropUnusedPatterns removes the patterns without members and returns their tombstones.
func (g *Group) dropUnusedPatterns() (tombstones []coord.Record) {
	for _, regex := range modern.SortedKeys(g.patterns) {
		if p := g.patterns[regex]; p.members == 0 {
			g.indexPattern(p, -1)
			delete(g.patterns, regex)
			delete(g.m.patterns, p)
			tombstones = append(tombstones, coord.Record{Key: codec.Key(recordPattern, g.id, regex)})
		}
	}
	return tombstones
}

// noticeTopics marks the pattern as outdated if it may be missing one of the topics. The topics are
// matched later, in steps.
func (p *pattern) noticeTopics(names []string) {
	p.outdated = p.outdated || slices.ContainsFunc(names, func(name string) bool {
		_, known := slices.BinarySearch(p.topics, name)
		return !known && (len(names)*p.size > resolveWorkMax || p.compiled.MatchString(name))
	})
}

// resolveIfDue starts to resolve the member's regular expression, if topics, ACLs or the member's
// user groups have changed, or the refresh interval has passed.
// The result contains only topics that the caller may describe.
func (g *Group) resolveIfDue(mb *member, caller coord.Caller) {
	p := g.patterns[mb.regex]
	if p == nil || p.resolving {
		return
	}
	if mb.userGroups != caller.Groups {
		mb.userGroups, p.outdated = caller.Groups, true
	}
	if p.compiled != nil {
		age := g.m.Now.Mono.Sub(p.resolvedAt)
		if age < resolveIntervalMin || !p.outdated && p.authorizer == caller.Authorizer && age < g.settings().RegexRefreshInterval {
			return
		}
	} else if p.compiled, p.size, _ = compile(p.regex); p.compiled == nil {
		return // only another implementation can have stored an invalid expression
	}
	g.m.patterns[p] = struct{}{}
	p.resolving, p.outdated, p.resolvedAt, p.authorizer = true, false, g.m.Now.Mono, caller.Authorizer
	var topics []string
	names := slices.Collect(g.m.Cluster.TopicNames())
	g.m.Defer(func() bool {
		if g.released || g.patterns[p.regex] != p {
			return true
		}
		for work := 0; len(names) > 0; names = names[1:] {
			if work >= resolveWorkMax {
				return false
			}
			work += p.size
			if p.compiled.MatchString(names[0]) && caller.May(acl.Describe, acl.Topic, names[0]) {
				topics = append(topics, names[0])
			}
		}
		g.setResolved(p, topics)
		return true
	})
}

// setResolved stores the topics of a pattern and starts a new epoch if they have changed.
func (g *Group) setResolved(p *pattern, topics []string) {
	changed := !slices.Equal(p.topics, topics)
	if p.resolving = false; p.resolved && !changed {
		return
	}
	g.indexPattern(p, -1)
	p.topics, p.resolved = topics, true
	g.indexPattern(p, 1)
	rec := patternRecord(g.id, p, g.m.Now.Wall)
	if coord.RecordSize(0, rec)+2*len(g.id)+recordOverhead > g.m.BatchBytes() {
		rec.Value = nil // the next coordinator resolves the pattern again
	}
	g.m.Checkpoint()
	g.m.Record(rec)
	if changed {
		g.advance("a regular expression matches other topics")
	}
	g.settle()
}
