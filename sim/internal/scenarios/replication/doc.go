// Package replication defines the scenarios of leader failover, the ISR and log truncation.
package replication
