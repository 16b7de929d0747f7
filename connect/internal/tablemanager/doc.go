// Package tablemanager keeps one connector for each topic that has moldau.table.enable=true. It runs on each worker
// that has a warehouse, but changes connectors only on the leader. It also measures how far the tables lag.
//
// The manager never touches a table. A connector that is deleted and created again resumes at its table's positions.
package tablemanager
