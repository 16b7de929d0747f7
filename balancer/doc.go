// Package balancer is a service that keeps any Kafka cluster balanced. It fills new brokers, relieves
// full disks and replaces the replicas of dead brokers. It serves the main endpoints of Cruise
// Control's REST API.
//
//	rest      Cruise Control's endpoints, and the status for the console
//	engine    samples the cluster on every instance; executes tasks on the leader
//	policy    decides what to do and when (pure)
//	store     the shared state in a compacted topic, changed by compare-and-set
//
// Package internal/client/balance computes the plans, and package internal/client/balance/moves executes them. ADR 0049
// gives the reasons for the design.
package balancer
