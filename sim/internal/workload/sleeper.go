package workload

import (
	"fmt"
	"time"

	"github.com/moldau/moldau/sim/internal/actor"
)

// sleeperBatchesMax is the maximum number of acknowledged batches between two sleeps.
const sleeperBatchesMax = 3

// Sleeper is an idempotent producer that appends a few batches to partition 0 and then sleeps, while
// other clients cause compaction and retention, and faults move the leader. Half of the time it has
// lost its last response, and retries that batch when it wakes. It stops sleeping at Env.Calm.
type Sleeper struct {
	Topic   *actor.Topic
	Sleep   time.Duration // the mean
	Timeout time.Duration
}

// Run implements Actor.
func (a Sleeper) Run(env *actor.Env) {
	p := newProducer(Producer{
		Topics: []*actor.Topic{a.Topic}, Acks: -1, Idempotent: true, RecordsMax: 3, ValueBytes: 40, PartsMax: 1, InFlight: 1, Timeout: a.Timeout,
	}, env, actor.NewClient(env, a.Timeout), actor.NewBatchMaker(env))
	defer p.client.Close()
	defer p.timer.Stop()
	l := &latecomer{Latecomer: Latecomer{Topic: a.Topic, Timeout: a.Timeout}, p: p}
	for !env.Stopping() {
		for range 1 + env.Rand.IntN(sleeperBatchesMax) {
			l.through()
		}
		if !env.IsCalm() && p.id >= 0 && env.Rand.IntN(2) == 0 {
			l.lose()
		}
		if !env.IsCalm() {
			env.Trace(fmt.Sprintf("producer %d/%d sleeps", p.id, p.epoch))
			env.SleepIdle(a.Sleep)
		}
		p.client.Pause(a.Timeout / 3)
	}
}
