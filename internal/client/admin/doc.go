// Package admin administers a Kafka cluster: topics, configs, consumer groups,
// transactions, ACLs, users, quotas and the metadata quorum. It works with any
// cluster that supports the Kafka protocol.
//
// A [Connector] opens connections from a list of seed brokers and explains
// connection failures. A [Client] performs the operations. Programs that
// already have a franz-go client wrap it with [NewClient].
//
// Operations return data and never print. The JSON field names of the result
// types are the output of "moldau --format json" and must not change.
//
// An operation on several resources can fail for some of them. It then returns
// the successful results together with a [*PartialError]. An error code from a
// broker is returned as an [*Error], which errors.Is matches against the values
// of package kerr.
//
// This package does not import the broker, because services depend on it.
package admin
