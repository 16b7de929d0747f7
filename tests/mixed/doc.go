// Package mixed tests Moldau brokers in Apache Kafka clusters, with processes of both products.
package mixed
