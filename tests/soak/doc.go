// Package soak runs a small company on real processes while a seed schedules faults and operations:
//
//	make soak SEED=1 DURATION=15m
//	make soak SEED=1 DURATION=15m UPGRADE=1
//
// By default, the cluster has the set-up of moldau cluster init. Each node has its own test host, and
// runs an instance of each service. That needs root. With UPGRADE=1, all processes start on one host with
// the latest release, and the schedule upgrades them. Each service then has one standalone instance.
//
// An application writes customers, orders and payments to PostgreSQL. Connect captures them as Avro
// records into a cluster with TLS, ACLs, encryption, tiered storage and backups. SQL joins the orders
// with their customers, and sums the payments in windows. Sinks write all five topics to a second
// database, a share group processes the payments, and a mirror copies the topics to a standby.
//
// The pipeline must recover after each step of the schedule. At the end, the sink's database, the
// queue, the cluster, the standby and a restored backup must agree with the source database.
// PostgreSQL computes the expected results of the join and the window.
//
// The seed determines the schedule and the application's statements, but not their timing.
package soak
