package balance

import "slices"

// Summary is a plan in the form that the console shows. Moves holds only the first moves.
type Summary struct {
	Plan
	MoveCount     int   `json:"moveCount"`
	Copies        int   `json:"copies"`
	LeaderChanges int   `json:"leaderChanges"` // including those of moves that copy replicas
	DurationMs    int64 `json:"durationMs"`
	Rate          int64 `json:"bytesPerSecond"` // the rate that DurationMs assumes
}

// DefaultRate is the rate, in bytes per second, that estimates assume if there is no throttle.
const DefaultRate = 50_000_000

// Summarize returns the summary of a plan for a throttle, which may be zero.
func (p Plan) Summarize(movesMax int, throttle int64) Summary {
	if throttle <= 0 {
		throttle = DefaultRate
	}
	s := Summary{p, len(p.Moves), p.Copies(), p.elections(), p.Duration(throttle).Milliseconds(), throttle}
	s.Moves = p.Moves[:min(len(p.Moves), movesMax)]
	return s
}

// elections returns the number of moves that give a partition another leader or preferred leader.
func (p Plan) elections() (n int) {
	for _, m := range p.Moves {
		if m.NewLeader != m.OldLeader || len(m.Added()) == 0 {
			n++
		}
	}
	return n
}

// Value returns the load that a soft goal evens out. It is zero for Topics.
func (l Load) Value(g Goal) float64 {
	if d := slices.Index(dimensionGoals[:], g); d >= 0 {
		return vector{float64(l.Bytes), l.BytesIn, float64(l.Replicas), l.BytesOut, float64(l.Leaders)}[d]
	}
	return 0
}

// Violations returns the goals that the cluster violates without any move.
func Violations(c Cluster, o Options) (goals []Goal) {
	m := newModel(c, o)
	for _, u := range m.unmet() {
		goals = append(goals, u.Goal)
	}
	for i := range m.parts {
		p := &m.parts[i]
		if slices.ContainsFunc(p.on, func(at int32) bool { return m.crowded(p, &m.nodes[at]) }) {
			goals = append(goals, Topics)
			break
		}
	}
	slices.Sort(goals)
	return slices.Compact(goals)
}
