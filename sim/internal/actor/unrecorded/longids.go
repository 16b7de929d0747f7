package unrecorded

import (
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/sim/internal/actor"
)

// LongIDs is an actor that initializes producers with very long transactional IDs, starts some of their
// transactions, and exits. The records of their timeouts and of their expiry do not fit into MessageMax.
type LongIDs struct {
	Timeout time.Duration
}

// Run implements Actor.
func (l LongIDs) Run(env *actor.Env) {
	const ids, idBytes = 16, 32_000
	a := SharedGroups{Timeout: l.Timeout}.attend(env)
	defer a.Close()
	starts := env.Rand.IntN(2) == 0
	for n := 0; n < ids && a.active(); {
		id := fmt.Sprint(n, strings.Repeat("-", idBytes))
		req := &kmsg.InitProducerIDRequest{TransactionalID: &id, TransactionTimeoutMillis: 1000, ProducerID: -1, ProducerEpoch: -1}
		resp, ok := a.ask(actor.TxnKind, id, req, 2, 5).(*kmsg.InitProducerIDResponse)
		if !ok || resp.ErrorCode != 0 {
			clear(a.coordinators)
			a.Pause(time.Second)
			continue
		}
		if n++; starts {
			a.ask(actor.TxnKind, id, &kmsg.AddOffsetsToTxnRequest{TransactionalID: id, ProducerID: resp.ProducerID, ProducerEpoch: resp.ProducerEpoch, Group: "long-ids"}, 0, 4)
		}
	}
}
