package mirrorinfo

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/moldau/moldau/clock"
)

// revertShown is how long a report lists a revert. It is shorter than the delay of the alerts on
// problems, so only a tool that repeats its change raises them.
const revertShown = 4 * time.Minute

// Reverts finds the changes of other tools that a mirror or a flow undoes when it copies properties. V is
// the value of a property. The zero value is ready for use, and is safe for concurrent use.
type Reverts[V comparable] struct {
	// Slow means that the rounds are so far apart that every broker knows of a copy in the next round.
	Slow bool

	mu            sync.Mutex
	last, current map[string]comparison[V] // by topic
	shown         map[string]clock.Mono    // by description
}

// comparison is what one round knows about a topic.
type comparison[V comparable] struct {
	source map[string]V
	// unsettled lists the properties whose value in the source the target was not seen to have.
	unsettled []string
}

// StartRound forgets the topics that the last round has omitted.
func (r *Reverts[V]) StartRound() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.last, r.current = r.current, map[string]comparison[V]{}
}

// Note records that some properties of a topic differed from the source, and which of them were then copied.
// It returns a description of those that had changed only in the target, or "". It keeps source.
func (r *Reverts[V]) Note(now clock.Mono, topic string, source map[string]V, differed, copied []string) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	last, known := r.last[topic]
	var unsettled, reverted []string
	for _, name := range differed {
		had := known && last.source[name] == source[name] && !slices.Contains(last.unsettled, name)
		switch done := slices.Contains(copied, name); {
		case had && done:
			reverted = append(reverted, name)
		case !had && !(done && r.Slow):
			unsettled = append(unsettled, name)
		}
	}
	r.current[topic] = comparison[V]{source, unsettled}
	if len(reverted) == 0 {
		return ""
	}
	text := fmt.Sprintf("undid another tool's change to %s of topic %s: make the change in the source", strings.Join(reverted, ", "), topic)
	if r.shown == nil {
		r.shown = map[string]clock.Mono{}
	}
	r.shown[text] = now
	return text
}

// Recent returns the sorted descriptions of the recent reverts.
func (r *Reverts[V]) Recent(now clock.Mono) []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.shown, func(_ string, at clock.Mono) bool { return now.Sub(at) > revertShown })
	return slices.Sorted(maps.Keys(r.shown))
}
