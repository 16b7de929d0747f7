package workload

import (
	"time"

	"github.com/moldau/moldau/sim/internal/actor"
)

// Jobs is an actor that runs short-lived producers in sequence. Each has its own transactional ID,
// writes one or two transactions, and never returns. No later transaction or successor cleans up
// after it, so any transaction that the brokers leave open stays open.
type Jobs struct {
	Transactions // without IDs, unless Sleep is set
	Outputs      []*actor.Topic
	Every        time.Duration // mean time between transactions
	Timeout      time.Duration
	// Sleep, if not zero, makes the producer stay. After a third of its transactions it sleeps for
	// about this long, until Env.Calm, and then continues with the same ID and epoch.
	Sleep time.Duration
	// Single gives each transaction its own producer. As in Kafka, the marker of a producer's next
	// transaction would also end a transaction whose marker an unclean election has removed.
	Single bool
}

// Run implements Actor.
func (a Jobs) Run(env *actor.Env) {
	c := actor.NewClient(env, a.Timeout)
	defer c.Close()
	x := newTransactor(a.Transactions, env, c)
	for !env.Stopping() {
		c.Pause(env.About(a.Every))
		if !c.Refresh(a.Outputs) || !x.ready() {
			continue
		}
		a.transact(x)
		switch leaves := env.Rand.IntN(3) > 0; {
		case a.Single, a.Sleep == 0 && leaves:
			x.reset()
		case a.Sleep > 0 && !leaves:
			env.SleepIdle(a.Sleep)
		}
	}
}

// transact writes to a few partitions in one transaction.
func (a Jobs) transact(x *transactor) {
	draw := x.env.Rand
	x.open()
	for range 1 + draw.IntN(txnBatchesMax) {
		topic := a.Outputs[draw.IntN(len(a.Outputs))]
		x.put(topic, draw.Int32N(max(1, topic.Partitions())), 1+draw.IntN(3))
	}
	switch f := x.write(a.Outputs); {
	case f == stepOK:
		x.end(!x.env.Chance(x.Aborts))
	case f == stepAbort && x.race.tainted:
		x.end(false)
	default:
		x.abandon(f)
	}
}
