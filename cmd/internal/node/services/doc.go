// Package services runs services, such as the Schema Registry and Connect, as
// operating system processes.
//
// [Process] runs one service in the current process. [Supervisor] starts the
// services of a node as child processes of the same binary, and restarts them
// when they exit. [Login] gives each child the address and the credentials that
// it needs to connect to the node.
//
// A parent sends these properties to the child's standard input and keeps the
// pipe open. The child exits when the pipe closes, even if the parent was killed.
// The pipe also carries the addresses of the node's other services. The child's
// standard output carries its audit entries to the node's audit log.
package services
