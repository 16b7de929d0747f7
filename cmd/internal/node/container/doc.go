// Package container builds a broker configuration from environment variables, in the same way as
// the Apache Kafka container image. It also supports variables of the Confluent and Bitnami images,
// so that existing Compose files work.
//
// For example, KAFKA_LOG_DIRS sets log.dirs. Variables override a mounted properties file.
//
// The services read the variables of Confluent's images, such as CONNECT_GROUP_ID, by the same rules.
//
// In a pod, the package can also read the rack and the external address from the Kubernetes API.
package container
