// Package framework starts real processes for end-to-end tests. StartMoldau and StartKafka take the same
// Config and return the same Cluster interface, so that one test can run on both systems and compare them.
//
// Package node has what only Moldau needs: flags, services, clusters with three controllers, and faults.
// Package kafkajvm runs Kafka's tools and libraries.
package framework
