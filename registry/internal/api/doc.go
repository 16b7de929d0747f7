// Package api implements the Schema Registry REST API, with the paths, parameters, JSON and error
// codes of Confluent Schema Registry. Each resource has its own file.
//
// The package holds no state. It reads from the Store and submits changes to the Core. If the Core
// reports that another instance is the leader, the request is forwarded to that instance.
package api
