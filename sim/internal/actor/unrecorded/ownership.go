package unrecorded

import (
	"fmt"
	"sync"

	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/actor"
)

// Ownership checks the partition ownership of one group's Rebalancers in true time. The zero value is
// ready to use. It is safe for concurrent use.
//
// A member holds a lease on each partition that it consumes. The lease ends when the member releases
// the partition, or when the coordinator could have expired the member's session.
type Ownership struct {
	mu     sync.Mutex
	leases map[actor.Part]lease
	ended  bool

	shared, unowned, zombies int64
}

type lease struct {
	owner string
	until int64 // true time
}

// claim gives the actor a lease on each partition. It counts the partitions that another actor holds.
func (o *Ownership) claim(env *actor.Env, parts []actor.Part, until int64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	now := env.Recorder.Now()
	if until <= now {
		return
	}
	if o.leases == nil {
		o.leases = map[actor.Part]lease{}
	}
	for _, p := range parts {
		if held := o.leases[p]; held.owner != env.Name && held.until > now {
			o.shared++
			env.Trace(fmt.Sprintf("partition %x-%d has two owners: %s and %s", p.Topic, p.Number, held.owner, env.Name))
		}
		o.leases[p] = lease{env.Name, until}
	}
}

// release ends the actor's leases on the partitions.
func (o *Ownership) release(env *actor.Env, parts []actor.Part) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, p := range parts {
		if o.leases[p].owner == env.Name {
			delete(o.leases, p)
		}
	}
}

// heldByOther returns a partition that another actor holds.
func (o *Ownership) heldByOther(env *actor.Env, parts []actor.Part) (actor.Part, bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, p := range parts {
		if held := o.leases[p]; held.owner != env.Name && held.until > env.Recorder.Now() {
			return p, true
		}
	}
	return actor.Part{}, false
}

// zombieCommitted counts an accepted commit of a partition's former owner.
func (o *Ownership) zombieCommitted(env *actor.Env, p actor.Part) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.zombies++
	env.Trace(fmt.Sprintf("a former owner committed an offset of partition %x-%d", p.Topic, p.Number))
}

// end counts the partitions without an owner. Only the first call has an effect.
func (o *Ownership) end(env *actor.Env, parts []actor.Part) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.ended {
		return
	}
	o.ended = true
	for _, p := range parts {
		if o.leases[p].until <= env.Recorder.Now() {
			o.unowned++
			env.Trace(fmt.Sprintf("partition %x-%d has no owner at the end", p.Topic, p.Number))
		}
	}
}

// Violations returns the results for the checkers. Call it after the Rebalancers have stopped.
func (o *Ownership) Violations() []history.Leftover {
	o.mu.Lock()
	defer o.mu.Unlock()
	unchecked := int64(1)
	if o.ended {
		unchecked = 0
	}
	return []history.Leftover{
		{What: "partitions that two group members owned at the same time", Count: o.shared},
		{What: "partitions without an owner after the heal", Count: o.unowned},
		{What: "offset commits that were accepted from a partition's former owner", Count: o.zombies},
		{What: "groups whose ownership was not checked at the end", Count: unchecked},
	}
}
