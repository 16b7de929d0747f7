// Package search decides which runs a guided seed sweep makes. It is pure: it proposes plans, and
// the caller runs them and reports their results.
//
// A state is anything that a run reports by name, such as a mark in the broker or a kind of event.
// The search counts the runs that have reached each state, and a state is worth more the fewer
// runs have reached it. The value of a scenario, a feature or a kept plan is the present worth of
// the states that its runs have reached, per CPU second. A value therefore falls when its states
// become common, and when further runs reach nothing rare.
//
//	rotation ──► a new seed of the next scenario ─┐
//	favor ─────► a new seed of a valuable one ────┼─► run ─► Learn ─► counts, values, kept plans
//	vary, branch, extend ──► a kept plan, changed ┘
//
// A run that repeats the start of another run gets no credit for the states of that part.
package search
