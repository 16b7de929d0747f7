// Package clusterlevel defines the cluster levels, and reads a cluster's level as a Kafka client.
//
// An upgrade can be rolled back until it is finalized (ADR 0074). A service therefore checks the
// level before it stores anything that version 0.5.0 cannot read:
//
//	state, err := clusterlevel.Read(ctx, client)
//	if err != nil {
//		return err
//	}
//	if !state.Allows(clusterlevel.Version06) {
//		// Reject the operation, or write the old format.
//	}
//
// The level never decreases, so a service may cache a positive result, but not a negative one.
// Brokers and controllers read the level from their metadata instead.
package clusterlevel
