// Package herder assigns tasks to workers and stores Connect's state in topics. It uses Kafka
// Connect's record formats, so connectors can move from a stopped Java cluster to Moldau and back.
//
//	connect-configs   connector-N, task-N-0 …, commit-N, target-state-N, restart-connector-N
//	connect-status    status-connector-N, status-task-N-0, status-topic-T:connector-N
//	connect-offsets   the offsets of source connectors (see package worker)
//
// [Store] holds the current contents of the first two topics. The workers form one group. The group
// leader splits each connector into tasks and distributes the tasks among the workers ([Assign]). A
// task that moves is revoked from its old worker in one rebalance and assigned to its new worker in
// the next, so it never runs twice. All other tasks keep running.
//
// Only the leader handles requests that change something; package api forwards them. The leader
// writes configurations in transactions. A new leader fences its predecessor, so the writes of a
// deposed leader have no effect.
package herder
