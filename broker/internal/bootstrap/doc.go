// Package bootstrap implements the steps of a node's first start.
//
//   - [Finder] forms a new cluster, joins an existing one, or forms a cluster that was imported from
//     Apache Kafka.
//   - [Restorer] builds the metadata and the logs of a new cluster from a backup.
//   - [Users] creates the first SCRAM users and the users of services.
//
// Package broker decides the order of the steps and owns the stores that they return.
package bootstrap
