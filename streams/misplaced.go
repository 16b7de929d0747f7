package streams

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/streams/internal/engine"
)

const (
	// misplacedAge is how long the committed offsets of other instances count as current. It is also the
	// timeout for fetching them.
	misplacedAge = time.Second
	// misplacedBackoff follows a failed fetch, so that lookups stay fast while the brokers are down.
	misplacedBackoff = 10 * time.Second
)

// misplacements caches what the committed offsets say about misplaced records.
type misplacements struct {
	mu    sync.Mutex
	cl    *kgo.Client // nil until Run is called
	found map[int]bool
	until map[int]time.Time // when to fetch the offsets of a sub-topology again
}

func (m *misplacements) use(cl *kgo.Client) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.cl, m.found, m.until = cl, map[int]bool{}, map[int]time.Time{}
}

// Misplaced reports whether a task of a store has seen a record in the wrong partition. A key may then be
// in any partition of the store. For the tasks of other instances, the result can be one second old, or
// older while the brokers are unreachable. See Task.Placed.
func (a *App) Misplaced(store string) bool {
	shape := a.shape.Load()
	_, sub := shape.plan.Store(store)
	if sub == nil || !slices.ContainsFunc(sub.Sources, func(s *engine.Source) bool { return !s.Internal }) {
		return false
	}
	var elsewhere []string
	found := false
	a.mu.Lock()
	for p := range sub.Count(shape.counts) {
		name := taskName(sub, p)
		if t := a.tasks[name]; t != nil && t.engine != nil {
			found = found || t.stats.Misplaced > 0
		} else {
			elsewhere = append(elsewhere, name)
		}
	}
	a.mu.Unlock()
	return found || elsewhere != nil && a.committedMisplaced(sub, elsewhere)
}

// committedMisplaced reports whether one of the tasks has committed a misplaced record.
func (a *App) committedMisplaced(sub *engine.Sub, tasks []string) bool {
	m := &a.misplacements
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.cl == nil || m.found[sub.ID] || time.Now().Before(m.until[sub.ID]) {
		return m.found[sub.ID]
	}
	var inputs []engine.Offset
	for _, name := range tasks {
		inputs = append(inputs, a.inputsOf(name)...)
	}
	ctx, cancel := context.WithTimeout(context.Background(), misplacedAge)
	defer cancel()
	committed, _, err := a.fetchOffsets(ctx, m.cl, inputs, false)
	m.found[sub.ID], m.until[sub.ID] = engine.Misplaced(committed), time.Now().Add(misplacedAge)
	if err != nil {
		m.until[sub.ID] = time.Now().Add(misplacedBackoff)
		a.cfg.Logger.Warn("cannot check whether other instances have misplaced keys", "error", err)
	}
	return m.found[sub.ID]
}
