// Package tune defines the internal parameters of a node that have no property.
//
// Simulations and tests set them in broker.Config.Tuning, because their runs are too short to reach
// the limits that were chosen for production loads. The package is internal so that the parameters
// can change in any release.
package tune
