// Package everything defines the scenario in which the seed combines the features of the other areas.
// The core guest omits it.
package everything
