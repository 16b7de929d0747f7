// Package connector implements "moldau connector", a client for the Kafka
// Connect REST API, and "moldau connect run", which runs connectors in
// standalone mode. Both read the same connector configuration files.
package connector
