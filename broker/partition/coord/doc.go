// Package coord defines the contract between a coordinator, such as the group or transaction
// coordinator, and the shard that leads the internal topic partition in which the coordinator
// stores its state.
//
// A Machine is the coordinator state machine of one partition. It handles requests and timers, and
// it returns the records that make its decisions durable. A Runtime manages the lifecycle of one
// Machine: it loads, runs and drops the Machine.
//
//	        Begin            Loaded
//	Idle ───────────▶ Loading ──────▶ Active ──┐
//	 ▲  ▲   Unload       │    Unload     │     │ append fails, Failed
//	 │  └────────────────┘               │     ▼
//	 └───────────────────────────────────┴── Failed ──Begin──▶ Loading
//
// This package does not deal with groups, topic configuration or the network, and it starts no
// goroutines. The shard's event loop calls the Runtime. Each call returns without blocking and
// yields the replies that are ready to be sent.
//
// # Speculative state and the high watermark
//
// Handle and Tick change the Machine's state immediately, before their records are durable. Replay
// is therefore called only for records that are read from the log during a load, never for the
// records of an Outcome. All records of an Outcome are written in one batch, so they survive
// together or not at all, unless the Outcome has Splits.
//
// The Machine owns the coordinator's state. The Runtime owns the order of appends and the waiting
// replies. The following invariants hold:
//
//   - A reply that comes with records is sent only after the high watermark has passed those
//     records. If that takes too long, an error is sent instead.
//   - A reply marked Barrier is sent only after the high watermark has passed all earlier records,
//     including the loaded records. Clients therefore never see a change that a new leader might
//     not have.
//   - Waiting replies are sent in the order in which the Machine produced them.
//   - Every token gets exactly one response: its reply, or an error if the Machine is dropped.
//   - While the log rejects appends, the Machine receives no request that may need an append. The
//     Machine keeps its state and resumes when the log accepts appends again. Its monotonic clock
//     is paused during that time, because clients cannot complete the actions that its timers wait
//     for.
//   - If the records of an Outcome cannot be appended, the Machine is never called again. It is
//     dropped and rebuilt from the log.
package coord
