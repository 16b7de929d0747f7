// Package scenario lists the simulator's scenarios.
//
// The scenarios are defined below sim/internal/scenarios, in one package for each area. Package
// sim/internal/harness executes them.
package scenario
