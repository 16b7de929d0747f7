// Package ctlmodel simulates brokers and admin clients around two controller state machines, and
// checks every decision against a model.
//
// A whole cluster makes a few hundred decisions in a run, and most of them are heartbeats. Here the
// brokers have no logs and there is no network, so a run makes thousands of decisions. Brokers fail,
// lose directories and return with damaged logs. The controllers pause and change roles, and lose
// their last decision.
//
// Each step has four parts:
//
//  1. Send a random request, which may be invalid or stale.
//  2. List the errors that apply to each item. The response must have one of them, and must report
//     success if there is none. The order in which the controller validates is not specified.
//  3. Apply the accepted items to the model.
//  4. Compare the whole model with the metadata after the decision. A decision therefore changes
//     nothing else, and a rejected request changes nothing.
//
// The model takes the controller's free choices, such as IDs and replica placement, from the
// metadata, and checks only their properties. Rule numbers such as C1 refer to docs/replication.md.
package ctlmodel
