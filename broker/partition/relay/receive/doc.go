// Package receive is a follower's state machine for the records that one leader sends through the object
// store.
//
// A [Machine] holds a partition's responses from its first reference on, and releases them in order when
// their bundles are downloaded and verified. After any failure it releases all references as lost, and the
// follower requests those records again.
//
//	           a probe is verified
//	ModeProbe ─────────────────────► ModeStore
//	  ▲   │ a failure                    │ a failure
//	  │   ▼                              │
//	ModeNetwork ◄────────────────────────┘
//	(until the backoff ends)
//
// The package is pure. The caller reports events, and calls Step after them and when Ready.Wait has passed.
package receive
