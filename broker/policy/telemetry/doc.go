// Package telemetry implements client telemetry (KIP-714): the subscriptions that operators
// configure, the state of the clients that push metrics, and the latest values of those metrics.
//
// The package has no clock and no locks. Callers pass the time and serialize their calls.
package telemetry
