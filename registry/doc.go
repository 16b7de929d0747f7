// Package registry implements a Schema Registry with the REST API of Confluent Schema Registry. It
// is a client of any Kafka cluster. It stores its state in the topic _schemas in Confluent's record
// format, so either registry can take over from the other.
//
//	api ──► leadership ──► writer ──► _schemas ──► journal ──► store ──► api
//	            ▲                                                  (lookups)
//	        membership: the group elects one leader, which writes; followers forward changes to it
//
// An instance responds to a change only after it has read the change back from the topic, so the
// response matches what every reader will find. Only registry/internal/store interprets records, and only
// registry/internal/api interprets HTTP requests.
//
// If compaction overtakes an instance, the instance reads the topic again and serves its old state
// until it has finished (see loader).
//
// Writes of a deposed leader have no effect. If the cluster supports transactions, the new leader
// fences the old one through their shared transactional ID. Otherwise the first of two conflicting
// records wins (see registry/internal/store).
package registry
